import { describe, expect } from "vitest";
import type { Message, Subscription } from "../../../src/entries/main.ts";
import { numberedTexts } from "../../support/collect.ts";
import { setUp, texts } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { SimulatedCluster, Simulation } from "../harness/simulation.ts";

const topic = "/default/orders";
const billing = { topic, subscription: "billing", type: "exclusive" } as const;

/** Subscribes, and lets the calls of `action` reach the broker together with the request for the stream. */
async function subscribeWith(
  sim: Simulation,
  cluster: SimulatedCluster,
  subscribe: () => Promise<Subscription>,
  action: () => void,
): Promise<Subscription> {
  const before = cluster.calls("Subscribe");
  const subscribing = subscribe();
  while (cluster.calls("Subscribe") === before) {
    await sim.sleep(1);
  }
  cluster.suspend(0);
  action();
  await sim.sleep(100);
  cluster.resume(0);
  return subscribing;
}

// The broker attaches the new stream, processes another call, fills the window, and only then redelivers.
describe.each(["exclusive", "failover"] as const)("the successor of a consumer of type %s keeps the order", (type) => {
  async function start(sim: Simulation) {
    const { cluster } = await setUp(sim);
    await cluster.createTopic(topic);
    const danube = sim.spawn({ rttMs: 20 }).connect();
    const old = await danube.subscribe({ ...billing, type, name: "billing", ack: "manual" });
    const { send } = await danube.createProducer({ topic, order: "none" });
    const sent = numberedTexts(15);
    for (const text of sent) {
      await send(text);
    }
    return { cluster, old, send, sent, subscribe: () => danube.subscribe({ ...billing, type, name: "billing" }) };
  }

  scenario("if acknowledgements arrive together with its stream", async (sim) => {
    const { cluster, old, sent, subscribe } = await start(sim);
    const held: Message[] = [];
    await old.run((message) => void held.push(message), { limit: 2 });
    const next = await subscribeWith(sim, cluster, subscribe, () => held.forEach((message) => void message.ack()));
    expect(await texts(next, 13)).toEqual(sent.slice(2));
  });

  scenario("if a new message arrives together with its stream", async (sim) => {
    const { cluster, old, send, sent, subscribe } = await start(sim);
    await old.close();
    const next = await subscribeWith(sim, cluster, subscribe, () => void send("new"));
    expect(await texts(next, 16)).toEqual([...sent, "new"]);
  });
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
