import { expect } from "vitest";
import { rejection } from "../../support/outcomes.ts";
import { setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";

const topic = "/default/orders";

for (const [timeoutMs, seconds] of [
  [30_000, 30],
  [100, 10],
] as const) {
  scenario(`acknowledged() with a timeout of ${timeoutMs} ms waits ${seconds} s for an owner`, async (sim) => {
    const { cluster } = await setUp(sim, { brokers: 1 });
    await cluster.createTopic(topic);
    await cluster.kill(0);
    const startedAt = sim.now();
    expect(await rejection(cluster.acknowledged(topic, "s", timeoutMs))).toMatchObject({ code: "UNAVAILABLE" });
    expect((sim.now() - startedAt) / 1_000).toBeCloseTo(seconds, 0);
  });
}

scenario("fault() rejects a misspelled RPC", async (sim) => {
  const { cluster } = await setUp(sim);
  expect(() => cluster.fault({ rpc: "sendMessage" as never })).toThrow(/"rpc" must be one of .*received "sendMessage"/);
  expect(() => cluster.fault({ rpc: "ReportProgress" })).not.toThrow();
});
