import { Code } from "@connectrpc/connect";
import { expect, test } from "vitest";
import { type BrokerOptions, type EmbeddedBroker, startBroker } from "../../../../src/entries/testing.ts";
import { connection, eventually, failure, type Subscriber, sleep, subscriber } from "./fixture.ts";

const topic = "/default/orders";

/** An embedded cluster with a reliable topic. */
async function cluster(options: BrokerOptions = {}) {
  const broker = await startBroker({ brokers: 2, loadMs: 1, failoverMs: 50, ...options });
  await broker.createTopic(topic);
  const owner = () => broker.topics()[0]?.owner ?? 0;
  return {
    broker,
    owner,
    at: (i: number) => connection(broker.urls[i]),
    subscribe: () => subscriber({ topic, over: connection(broker.urls[owner()]) }),
    [Symbol.asyncDispose]: () => broker.close(),
  };
}

/** Subscribes as soon as the topic is served again. */
async function retrySubscribe(subscribe: () => Promise<Subscriber>): Promise<Subscriber> {
  for (;;) {
    try {
      return await subscribe();
    } catch {
      await sleep(5);
    }
  }
}

async function publishThree(broker: EmbeddedBroker): Promise<void> {
  for (const text of ["0", "1", "2"]) {
    await broker.publish(topic, text);
  }
}

test("redelivers unacknowledged messages after a topic moves to another broker", async () => {
  await using fixture = await cluster();
  const { broker, owner, subscribe } = fixture;
  const first = await subscribe();
  const stream = first.receive();
  await publishThree(broker);
  const open = await stream.count(3);
  await first.ack(...open.slice(0, 1));
  const next = 1 - owner();
  await broker.moveTopic(topic, next);
  expect(await first.health()).toBe("CLOSE");
  expect(await failure(first.ack(...open.slice(1)))).toBe(
    `Unavailable: topic ${topic} is not served by this broker any more, look it up again`,
  );
  const second = await retrySubscribe(subscribe);
  const rest = second.receive();
  await rest.count(2);
  expect(rest.messages.map(({ msgId }) => msgId?.topicOffset)).toEqual([1n, 2n]);
});

test("redelivers messages from the new topic owner after the previous owner is killed", async () => {
  await using fixture = await cluster();
  const { broker, owner, subscribe } = fixture;
  const first = await subscribe();
  const stream = first.receive();
  await publishThree(broker);
  await stream.count(3);
  const killed = owner();
  await broker.kill(killed);
  expect(await stream.ended).not.toBe("end");
  await eventually(owner, 1 - killed);
  const rest = (await retrySubscribe(subscribe)).receive();
  await rest.count(3);
  expect(rest.texts()).toEqual(["0", "1", "2"]);
});

test("injects faults into consumer calls", async () => {
  await using fixture = await cluster({ brokers: 1 });
  const { broker, subscribe } = fixture;
  const message = "no binding grants Consume on Cluster for service_account:x";
  const denied = { code: Code.PermissionDenied, message };
  broker.fault({ rpc: "Subscribe", ...denied });
  expect(await failure(subscribe())).toBe(`PermissionDenied: ${message}`);
  const consumer = await subscribe();
  broker.fault({ rpc: "ReceiveMessages", ...denied });
  expect(await consumer.receive().ended).toBe(`PermissionDenied: ${message}`);
  broker.fault({ rpc: "ReceiveMessages", drop: "response" });
  expect(await consumer.receive(fixture.at(0)).ended).not.toBe("end");

  const stream = consumer.receive();
  await stream.accepted;
  await publishThree(broker);
  const [first, second] = await stream.count(3);
  broker.fault({ rpc: "Ack", ...denied });
  expect(await failure(consumer.ack(...(first ? [first] : [])))).toBe(`PermissionDenied: ${message}`);
  broker.fault({ rpc: "Nack", ...denied });
  expect(await failure(consumer.nack(second as NonNullable<typeof second>))).toBe(`PermissionDenied: ${message}`);
  expect(broker.calls("Ack")).toBe(1);
});
