import { expect } from "vitest";
import { setUp } from "../fixture.ts";
import { epochMs } from "../harness/clock.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/orders";
const refusal = { code: "UNAVAILABLE", message: expect.stringContaining(`could not read the end of ${topic}`) };

async function startRestarted(sim: Simulation, count: number) {
  const fixture = await setUp(sim, { faults: ["long-log-hides-end"] });
  const { cluster, danube } = fixture;
  await cluster.createTopic(topic);
  await (await danube.subscribe({ topic, subscription: "billing" })).close();
  for (let i = 0; i < count; i++) {
    await cluster.publish(topic, `order ${i}`);
  }
  await cluster.restart(0);
  await sim.sleep(1_000);
  return fixture;
}

scenario("calls that need the end of a log are refused while the broker hides it", async (sim) => {
  const { cluster, admin } = await startRestarted(sim, 5);
  for (const position of ["next", 3, new Date(epochMs + sim.now())] as const) {
    await expect(admin.subscriptions.seek(topic, "billing", position)).rejects.toMatchObject(refusal);
  }
  await expect(admin.topics.timeRange(topic)).rejects.toMatchObject(refusal);
  await expect(admin.topics.peek(topic, { from: 4 })).rejects.toMatchObject(refusal);
  expect(cluster.calls("SeekSubscription")).toBe(0);
  for (const position of ["beginning", 0, new Date(0)] as const) {
    expect(await admin.subscriptions.seek(topic, "billing", position)).toEqual([{ topic, offset: 0 }]);
  }
  expect(await admin.subscriptions.seek(topic, "billing", 1)).toEqual([{ topic, offset: 1 }]);
  await cluster.publish(topic, "new");
  expect(await admin.subscriptions.seek(topic, "billing", "next")).toEqual([{ topic, offset: 6 }]);
});

scenario.each([true, false])("a log of one message has a known end (ReadPayload: %s)", async (sim, canPeek) => {
  const { cluster, admin } = await startRestarted(sim, 1);
  if (!canPeek) {
    cluster.fault({ rpc: "PeekMessages", code: 7, times: 1e9 });
  }
  expect(await admin.subscriptions.seek(topic, "billing", "next")).toEqual([{ topic, offset: 1 }]);
});

scenario("a second message that arrives during the check is no hidden end", async (sim) => {
  const { cluster, admin } = await startRestarted(sim, 1);
  cluster.fault({ rpc: "PeekMessages", delayMs: 100 });
  const seeking = admin.subscriptions.seek(topic, "billing", "next");
  await sim.sleep(80);
  await cluster.publish(topic, "second");
  expect(await seeking).toEqual([{ topic, offset: 2 }]);
});

scenario("a replay is refused while the broker hides the end of the dead letters", async (sim) => {
  const { admin, danube, cluster } = await setUp(sim, { faults: ["long-log-hides-end"], redeliveryMs: 50 });
  const unread = await danube.subscribe({ topic, subscription: "billing", create: { intent: "task_queue" } });
  await Promise.all(["a", "b", "c"].map((text) => cluster.publish(topic, text)));
  await sim.eventually(async () => expect(await admin.topics.peek(`${topic}-dlq`)).toHaveLength(3));
  await unread.close();
  await cluster.restart(0);
  await sim.sleep(1_000);
  await expect(admin.subscriptions.replayDeadLetters(topic, "billing")).rejects.toMatchObject(refusal);
});
