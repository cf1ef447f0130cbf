import { expect, test } from "vitest";
import { ConsumerRequest_SubscriptionType as Type } from "../../../../gen/danube/danube_api_pb.ts";
import { type BrokerGeneration, startBroker } from "../../../../src/entries/testing.ts";
import { connection, eventually, sleep, subscriber } from "./fixture.ts";

// When each emulated broker version considers a consumer connected.

const topic = "/default/orders";

async function start(generation: BrokerGeneration, dispatch: "reliable" | "non-reliable" = "reliable") {
  const broker = await startBroker({ generation });
  await broker.createTopic(topic, { dispatch });
  const openConnection = () => connection(broker.urls[0]);
  return {
    broker,
    openConnection,
    subscribe: (type: Type = Type.Exclusive, name = "c") => subscriber({ topic, type, name, over: openConnection() }),
    [Symbol.asyncDispose]: () => broker.close(),
  };
}

const types = [
  ["exclusive", Type.Exclusive],
  ["shared", Type.Shared],
] as const;

test.concurrent.each(types)(
  "%s: Danube 0.17 or later redelivers unacknowledged messages on each new stream",
  async (_, type) => {
    for (const [generation, texts] of [
      ["0.15", []],
      ["0.17", ["0", "1"]],
    ] as const) {
      await using fixture = await start(generation);
      const consumer = await fixture.subscribe(type);
      const first = consumer.receive();
      await fixture.broker.publish(topic, "0");
      await fixture.broker.publish(topic, "1");
      await first.count(2);
      const second = consumer.receive(fixture.openConnection());
      expect(await first.ended).toBe("end");
      await second.accepted;
      await sleep(200);
      expect(second.texts()).toEqual(texts);
    }
  },
);

test.concurrent.each([
  ["0.15", ["early", "late"], "CLOSE"],
  ["0.17", ["late"], "OK"],
] as const)(
  "emulates how Danube %s treats a consumer that has no open stream",
  async (generation, expected, health) => {
    await using fixture = await start(generation, "non-reliable");
    const consumer = await fixture.subscribe();
    await fixture.broker.publish(topic, "early");
    const stream = consumer.receive();
    await stream.accepted;
    await fixture.broker.publish(topic, "late");
    await stream.count(expected.length);
    expect(stream.texts()).toEqual(expected);
    stream.leave();
    await stream.ended;
    await eventually(consumer.health, health);
    await sleep(100);
    expect(await consumer.health()).toBe(health);
  },
);
