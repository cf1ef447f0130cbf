import { expect } from "vitest";
import { replaceWithEmpty, setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";

const topic = "/default/orders";
const worker = { topic, subscription: "worker", type: "exclusive", create: { dispatch: "reliable" } } as const;

scenario.slow("long jobs keep their leases after their broker was replaced", async (sim) => {
  const { app, cluster, danube } = await setUp(sim);
  const { run, status } = await danube.subscribe(worker);
  void run((_, { signal }) => app.sleep(400_000, signal), { concurrency: 2, order: "none" });
  const { send } = await danube.createProducer({ topic });
  const runJobs = () => Promise.all([send("a"), send("b"), sim.sleep(410_000)]);
  await runJobs();
  const next = await replaceWithEmpty(sim, cluster);
  await sim.sleep(15_000);
  await runJobs();
  await runJobs();
  expect(status()).toMatchObject({ received: 6, handled: 6 });
  expect(next.stalls()).toEqual([]);
});

scenario("a client fetches another token for a broker that rejects the cached one", async (sim) => {
  let token = "first";
  const cluster = await sim.startCluster({ tokens: [token] });
  const { send } = await sim
    .spawn()
    .connect({ token: () => token })
    .createProducer({ topic });
  token = "second";
  const next = await replaceWithEmpty(sim, cluster, { tokens: [token] });
  await send("a");
  expect(next.messages(topic)).toHaveLength(1);
});
