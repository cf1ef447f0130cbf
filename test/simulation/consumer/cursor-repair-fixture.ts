import { expect } from "vitest";
import type { Danube, ProducerOptions, SubscribeOptions, Subscription } from "../../../src/entries/main.ts";
import type { BrokerFault, BrokerOptions } from "../../../src/entries/testing.ts";
import { denied, type Fixture, failoverMs, setUp } from "../fixture.ts";
import type { Application } from "../harness/process.ts";
import type { Simulation } from "../harness/simulation.ts";

export const topic = "/default/orders";
export const faults: BrokerFault[] = ["killed-broker-loses-log", "cursor-is-stored-late", "seek-leaves-stream-open"];
const adminCalls = ["ListSubscriptions", "GetTopicTimeRange", "ExplainConsumerStall", "SeekSubscription"] as const;
export const billing = { name: "billing" };
export const audit = { name: "audit" };
export const texts = (prefix: string, count: number): string[] =>
  Array.from({ length: count }, (_, i) => `${prefix} ${i}`);

interface RunningProducer {
  app: Application;
  send(prefix: string, count: number): Promise<unknown>;
}

interface RepairFixture extends Pick<Fixture, "cluster" | "admin"> {
  /** The texts that all consumers have handled since the latest failover. */
  handled: string[];
  publish(prefix: string, count: number): Promise<void>;
  consume(
    more?: Partial<SubscribeOptions>,
    app?: Application,
  ): Promise<{ app: Application; danube: Danube; orders: Subscription }>;
  produce(more?: Partial<ProducerOptions>, app?: Application): Promise<RunningProducer>;
  failOver(beforeLoad?: () => void): Promise<void>;
  failOverWithoutConsumer(count: number, more?: Partial<ProducerOptions>, app?: Application): Promise<RunningProducer>;
  expectHandled(expected: string[]): Promise<void>;
  seeks(): number;
  /** Takes `ManageTopic` away. Returns the functions that give it back. */
  deny(): (() => void)[];
}

/** A topic on broker 1, which has `exported` messages in shared storage. Its subscription starts after them. */
export async function start(sim: Simulation, exported: number, options: BrokerOptions = {}): Promise<RepairFixture> {
  const { cluster, admin } = await setUp(sim, { brokers: 3, failoverMs, faults, ...options });
  const handled: string[] = [];

  /** Publishes like another client library, which repairs nothing. */
  async function publish(prefix: string, count: number): Promise<void> {
    for (const text of texts(prefix, count)) {
      await cluster.publish(topic, text, { key: text });
      await sim.sleep(1);
    }
  }

  async function consume(more: Partial<SubscribeOptions> = {}, app: Application = sim.spawn()) {
    const danube = app.connect();
    const orders = await danube.subscribe({ topic, subscription: "billing", ...more });
    void orders.run(({ text }) => void handled.push(text()));
    return { app, danube, orders };
  }

  async function produce(more: Partial<ProducerOptions> = {}, app: Application = sim.spawn()) {
    const producer = await app.connect({ sendTimeoutMs: 120_000 }).createProducer({ topic, ...more });
    const send = (prefix: string, count: number) =>
      Promise.all(texts(prefix, count).map((text) => producer.send(text, { key: text })));
    return { app, send };
  }

  /** Kills the owner once the cursor is stored, and resolves when another broker has loaded the topic. */
  async function failOver(beforeLoad?: () => void): Promise<void> {
    await sim.sleep(20_000);
    handled.length = 0;
    const owner = cluster.topics()[0]?.owner as number;
    await cluster.kill(owner);
    await sim.sleep(failoverMs - 5);
    beforeLoad?.();
    await sim.sleep(100);
  }

  /** Has a consumer handle `count` messages and close, and then fails over. Resolves with the running producer. */
  async function failOverWithoutConsumer(count: number, more?: Partial<ProducerOptions>, app?: Application) {
    const { orders } = await consume();
    const producer = await produce(more, app);
    await producer.send("old", count);
    await sim.sleep(1_000);
    await orders.close();
    await failOver();
    return producer;
  }

  async function expectHandled(expected: string[]): Promise<void> {
    await sim.sleep(15_000);
    expect(handled.toSorted()).toEqual(expected.toSorted());
  }

  await cluster.createTopic(topic);
  await cluster.moveTopic(topic, 0);
  await publish("exported", exported);
  await cluster.moveTopic(topic, 1);
  const seeks = () => cluster.calls("SeekSubscription");
  const deny = () => adminCalls.map((rpc) => cluster.fault({ rpc, ...denied, times: 1e9 }));
  return {
    cluster,
    admin,
    handled,
    publish,
    consume,
    produce,
    failOver,
    failOverWithoutConsumer,
    expectHandled,
    seeks,
    deny,
  };
}

/** Keeps a consumer from reconnecting for a moment, in which another library can overtake its cursor. */
export async function delayed(app: Application, action: () => Promise<unknown>): Promise<void> {
  app.pause();
  await action();
  app.resume();
}
