import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect, test } from "vitest";
import type { HandlerContext, Message, Subscription } from "../../../src/entries/main.ts";
import { warningsOf, world } from "../support/world.ts";

const topic = "/default/jobs";
const workers = { topic, subscription: "workers", create: { intent: "task_queue" } } as const;

/** Resolves with the next message of a subscription. Its handler stays pending until `finish` is called. */
function hold(jobs: Subscription): Promise<{ message: Message; finish: () => Promise<unknown> } & HandlerContext> {
  return new Promise((resolve) => {
    const running = jobs.run(
      (message, { signal, checkpoint }) =>
        new Promise<void>((done) => {
          const finish = () => {
            done();
            return running;
          };
          resolve({ message, signal, checkpoint, finish });
        }),
      { limit: 1 },
    );
  });
}

describe.concurrent("a subscription that is blocked by another worker's acknowledgement", () => {
  async function blocked(onFinished: Parameters<typeof world>[1]) {
    const context = await world({ generation: "0.17", faults: "0.17" }, onFinished);
    const { danube, client } = context;
    const [first, second] = [await danube.subscribe(workers), await client().subscribe(workers)];
    const { send } = await client().createProducer({ topic });
    const task = crypto.randomUUID();
    await send("long", { task });
    await send("short");
    const both = await Promise.all([hold(first), hold(second)]);
    expect(both.map(({ message }) => message.text())).toEqual(["long", "short"]);
    await both[1].finish();
    await second.flush();
    return { ...context, job: both[0], send, task };
  }

  test("warns that checkpoints are not persisted while the subscription is blocked", async ({
    expect,
    onTestFinished,
  }) => {
    const { danube, job } = await blocked(onTestFinished);
    for (let step = 0; step < 35; step++) {
      await job.checkpoint(step);
      await sleep(1_000);
    }
    expect([job.signal.aborted, await job.finish()]).toMatchObject([false, { handled: 1 }]);
    expect(danube.status().warnings).toMatchObject([
      { code: "CHECKPOINT_NOT_KEPT", message: expect.stringContaining(job.message.id) },
    ]);
  });

  test("persists checkpoints again after a new message is published", async ({ expect, onTestFinished }) => {
    const { broker, job, send } = await blocked(onTestFinished);
    await job.checkpoint("blocked");
    await send("next", { ttlMs: 600_000 });
    await sleep(10_000);
    const before = broker.calls("ReportProgress");
    await job.checkpoint("free");
    await job.checkpoint("still free");
    expect(broker.calls("ReportProgress")).toBe(before + 2);
  });

  test("cancel() aborts a job on a blocked subscription", async ({ expect, onTestFinished }) => {
    const { client, job, task } = await blocked(onTestFinished);
    const canceller = client();
    await canceller.cancel({ topics: [topic], task });
    expect(warningsOf(canceller)).toEqual(["CANCEL_UNCONFIRMED"]);
    await expect.poll(() => job.signal.aborted).toBe(true);
  });
});

describe.concurrent.for([undefined, "own"])("a job that outlives its TTL (task: %s)", (name) => {
  async function overdue(onFinished: Parameters<typeof world>[1]) {
    const context = await world({}, onFinished);
    const { danube } = context;
    const task = name && crypto.randomUUID();
    const holding = hold(await danube.subscribe(workers));
    await (await danube.createProducer({ topic })).send("job", { ttlMs: 2_000, task });
    const job = await holding;
    await sleep(2_100);
    await danube.cancel({ topics: [topic], task: "another" });
    return { ...context, job, task };
  }

  test("cancelling another task does not abort an expired job", async ({ expect, onTestFinished }) => {
    const { danube, job, task } = await overdue(onTestFinished);
    await job.checkpoint(1);
    // Past the first extension of its lease.
    await sleep(21_000);
    await job.checkpoint(2);
    expect([job.signal.aborted, warningsOf(danube)]).toEqual([false, ["JOB_EXPIRED"]]);
    if (task) {
      await danube.cancel({ topics: [topic], task });
      await expect.poll(() => job.signal.aborted).toBe(true);
    } else {
      expect(await job.finish()).toMatchObject({ handled: 1 });
    }
  });
});
