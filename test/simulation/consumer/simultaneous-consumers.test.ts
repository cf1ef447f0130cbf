import { expect } from "vitest";
import { scenario } from "../harness/scenario.ts";

const topic = "/default/orders";
const backlog = Array.from({ length: 20 }, (_, i) => i);

scenario("two shared consumers that join simultaneously handle each message of the backlog once", async (sim) => {
  const cluster = await sim.startCluster();
  await cluster.createTopic(topic, { dispatch: "reliable" });
  const danube = sim.spawn().connect();
  const subscribe = () => danube.subscribe({ topic, subscription: "billing", type: "shared" });
  await (await subscribe()).close();
  await sim.sleep(100);
  for (const i of backlog) {
    await cluster.publish(topic, String(i));
  }
  const handled: number[] = [];
  for (const consumer of await Promise.all([subscribe(), subscribe()])) {
    void consumer.run((message) => handled.push(Number(message.text())));
  }
  await sim.sleep(3_000);
  expect(handled.toSorted((a, b) => a - b)).toEqual(backlog);
});
