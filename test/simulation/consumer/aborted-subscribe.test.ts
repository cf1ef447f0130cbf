import { expect } from "vitest";
import { texts } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";

const topic = "/default/orders";
const exclusive = { topic, subscription: "s", type: "exclusive" } as const;

scenario("delivers messages that arrive after an aborted subscribe() to the next consumer", async (sim) => {
  const cluster = await sim.startCluster();
  await cluster.createTopic(topic, { dispatch: "reliable" });
  const danube = sim.spawn().connect();
  await (await danube.subscribe(exclusive)).close();
  const { send } = await danube.createProducer({ topic, deduplicate: true });
  await send("a");
  cluster.fault({ rpc: "Subscribe", delayMs: 300 });
  const closes = cluster.calls("CloseConsumer");
  const controller = new AbortController();
  void sim.sleep(100).then(() => controller.abort());
  await expect(danube.subscribe({ ...exclusive, signal: controller.signal })).rejects.toMatchObject({
    code: "CANCELED",
  });
  await sim.eventually(() => expect(cluster.calls("CloseConsumer")).toBe(closes + 1), 20_000);
  expect(await texts(await danube.subscribe(exclusive), 1, 5_000)).toEqual(["a"]);
});
