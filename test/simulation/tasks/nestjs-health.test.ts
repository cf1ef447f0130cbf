import { expect } from "vitest";
import { setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";

scenario("a NestJS server stays down while it retries a failed event", async (sim) => {
  const { cluster } = await setUp(sim);
  const { DanubeServer } = await sim.spawn({ rttMs: 100 }).modules.importNest();
  const server = new DanubeServer({ brokers: cluster.urls, subscription: "billing", onEvent() {} });
  server.addHandler("orders", () => Promise.reject(new Error("no database")), true);
  await server.listen(() => {});
  await cluster.publish("/default/orders", "1");
  await sim.sleep(3_000);
  const statuses = new Set<unknown>();
  for (let i = 0; i < 1_000; i++) {
    statuses.add(server.health()["danube"]?.status);
    await sim.sleep(20);
  }
  expect([...statuses]).toEqual(["down"]);
  await server.close();
});
