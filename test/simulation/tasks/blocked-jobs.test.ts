import { describe, expect } from "vitest";
import type { HandlerContext, Message, Subscription } from "../../../src/entries/main.ts";
import { setUp, shortWaitMs, warningsOf } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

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

describe("a subscription that is blocked by another worker's acknowledgement", () => {
  async function blocked(sim: Simulation) {
    const fixture = await setUp(sim, { generation: "0.17", faults: "0.17" });
    const { danube } = fixture;
    const [first, second] = [await danube.subscribe(workers), await sim.spawn().connect().subscribe(workers)];
    const { send } = await sim.spawn().connect().createProducer({ topic });
    const task = "report";
    await send("long", { task });
    await send("short");
    const both = await Promise.all([hold(first), hold(second)]);
    expect(both.map(({ message }) => message.text())).toEqual(["long", "short"]);
    await both[1].finish();
    await second.flush();
    return { ...fixture, job: both[0], send, task };
  }

  scenario("warns that checkpoints are not persisted while the subscription is blocked", async (sim) => {
    const { danube, job } = await blocked(sim);
    for (let step = 0; step < 35; step++) {
      await job.checkpoint(step);
      await sim.sleep(1_000);
    }
    expect([job.signal.aborted, await job.finish()]).toMatchObject([false, { handled: 1 }]);
    expect(danube.status().warnings).toMatchObject([
      { code: "CHECKPOINT_NOT_KEPT", message: expect.stringContaining(job.message.id) },
    ]);
  });

  scenario("persists checkpoints again after a new message is published", async (sim) => {
    const { cluster, job, send } = await blocked(sim);
    await job.checkpoint("blocked");
    await send("next", { ttlMs: 600_000 });
    await sim.sleep(10_000);
    const before = cluster.calls("ReportProgress");
    await job.checkpoint("free");
    await job.checkpoint("still free");
    expect(cluster.calls("ReportProgress")).toBe(before + 2);
  });

  scenario.slow("polls for cancellations less and less often", async (sim) => {
    const { cluster } = await blocked(sim);
    const before = cluster.calls("ExtendVisibility");
    await sim.sleep(120_000);
    expect(cluster.calls("ExtendVisibility") - before).toBeLessThan(10);
  });

  scenario("cancel() aborts a job of the same process on a blocked subscription", async (sim) => {
    const { app, job, task } = await blocked(sim);
    const canceler = app.connect();
    await canceler.cancel({ topics: [topic], task });
    expect(warningsOf(canceler)).toEqual(["CANCEL_UNCONFIRMED"]);
    await sim.until(() => job.signal.aborted, shortWaitMs);
  });

  scenario("cancel() aborts a job of another process after the next publish", async (sim) => {
    const { job, send, task } = await blocked(sim);
    await sim
      .spawn()
      .connect()
      .cancel({ topics: [topic], task });
    await send("next");
    await sim.until(() => job.signal.aborted, shortWaitMs);
  });
});

describe.each([undefined, "own"])("a job that outlives its TTL (task: %s)", (task) => {
  async function overdue(sim: Simulation) {
    const fixture = await setUp(sim);
    const { danube } = fixture;
    const heldJob = hold(await danube.subscribe(workers));
    await (await danube.createProducer({ topic })).send("job", { ttlMs: 2_000, task });
    const job = await heldJob;
    await sim.sleep(2_100);
    await danube.cancel({ topics: [topic], task: "another" });
    return { ...fixture, job };
  }

  scenario("canceling another task does not abort an expired job", async (sim) => {
    const { danube, job } = await overdue(sim);
    await job.checkpoint(1);
    // Past the first extension of its lease.
    await sim.sleep(21_000);
    await job.checkpoint(2);
    expect([job.signal.aborted, warningsOf(danube)]).toEqual([false, ["JOB_EXPIRED"]]);
    if (task) {
      await danube.cancel({ topics: [topic], task });
      await sim.eventually(() => expect(job.signal.aborted).toBe(true), shortWaitMs);
    } else {
      expect(await job.finish()).toMatchObject({ handled: 1 });
    }
  });
});
