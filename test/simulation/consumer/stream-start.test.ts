import { expect } from "vitest";
import { numberedTexts } from "../../support/collect.ts";
import { setUp, texts } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";

const topic = "/default/orders";
const billing = { topic, subscription: "billing", type: "exclusive" } as const;

// The broker attaches the new stream, processes an acknowledgement, fills the window, and only then redelivers.
scenario("a successor keeps the order if acknowledgements reach the broker together with its stream", async (sim) => {
  const { cluster } = await setUp(sim);
  await cluster.createTopic(topic);
  const app = sim.spawn({ rttMs: 20 });
  const danube = app.connect();
  const old = await danube.subscribe({ ...billing, ack: "manual" });
  const sent = numberedTexts(15);
  for (const text of sent) {
    await cluster.publish(topic, text);
  }
  const held: { ack(): void }[] = [];
  await old.run((message) => void held.push(message), { limit: 2 });

  const subscribing = danube.subscribe(billing);
  while (cluster.calls("Subscribe") < 2) {
    await sim.sleep(1);
  }
  cluster.suspend(0);
  for (const message of held) {
    message.ack();
  }
  await sim.sleep(100);
  cluster.resume(0);
  expect(await texts(await subscribing, 13)).toEqual(sent.slice(2));
});

scenario("a backlog without redeliveries is held only briefly, and later messages not at all", async (sim) => {
  const { cluster, danube } = await setUp(sim);
  await cluster.createTopic(topic);
  await cluster.publish(topic, "before");
  await (await danube.subscribe(billing)).close();
  await cluster.publish(topic, "backlog");
  const orders = await danube.subscribe(billing);
  const times: number[] = [];
  void orders.run(() => void times.push(sim.now()));
  const openedAt = sim.now();
  await sim.sleep(100);
  await cluster.publish(topic, "later");
  await sim.sleep(100);
  expect(times.map((time) => Math.floor((time - openedAt) / 10))).toEqual([2, 10]);
});
