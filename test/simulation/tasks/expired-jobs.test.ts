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
