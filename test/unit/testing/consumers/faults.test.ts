import { once } from "node:events";
import { connect } from "node:http2";
import { create, toBinary } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import {
  ReceiveRequestSchema,
  ConsumerRequest_SubscriptionType as Type,
} from "../../../../gen/danube/danube_api_pb.ts";
import { resolveFaults } from "../../../../src/testing/broker-faults.ts";
import { startBroker } from "../../../../src/testing/start.ts";
import type { BrokerFault, BrokerOptions, EmbeddedBroker } from "../../../../src/testing/types.ts";
import { connection, eventually, numbered, type Stream, type Subscriber, sleep, subscriber } from "./world.ts";

// Tests each emulated broker bug disabled, alone, and with all other bugs of its Danube version. The other tests in
// this directory can also check some of them against real brokers.

const topic = "/default/orders";

interface World {
  broker: EmbeddedBroker;
  owner(): number;
  /** Publishes the messages sequentially. */
  publish(...texts: string[]): Promise<void>;
  /** Subscribes at the topic's owner, as soon as it is served. */
  subscribe(options?: { type: Type; name: string }): Promise<Subscriber>;
  /** Moves the topic to the other broker. */
  move(): Promise<void>;
}

interface Trial {
  fault: BrokerFault;
  /** Default: 0.15.1. */
  version?: "0.17";
  options?: BrokerOptions;
  /** The expected result with the fault and without it. */
  with: string[];
  without: string[];
  /** Returns the result once everything expected has arrived and nothing more has followed. */
  run(world: World, expected: string[]): Promise<string[]>;
}

/** Waits for `count` messages and one more second, then returns everything that the stream delivered. */
async function textsOf(stream: Stream, count: number): Promise<string[]> {
  await stream.count(count);
  await sleep(1_000);
  return stream.texts();
}

/** Publishes 300 messages while the consumer is disconnected. */
async function fallBehind({ subscribe, publish }: World, expected: string[]): Promise<string[]> {
  const consumer = await subscribe();
  const first = consumer.receive();
  await publish("first");
  await consumer.ack(...(await first.count(1)));
  first.leave();
  await eventually(consumer.health, "CLOSE");
  await publish(...numbered(300));
  const again = await subscribe();
  const stream = again.receive();
  for (let i = 0; i < expected.length; i++) {
    await again.ack(...(await stream.count(i + 1)).slice(i));
  }
  return textsOf(stream, expected.length);
}

const trials: Trial[] = [
  {
    fault: "unread-stream-blocks-topic",
    with: numbered(37),
    without: numbered(60),
    async run({ subscribe, publish }, expected) {
      await subscribe();
      const accepted: string[] = [];
      void (async () => {
        for (const text of numbered(60)) {
          await publish(text);
          accepted.push(text);
        }
      })();
      await eventually(() => accepted.length, expected.length);
      await sleep(1_000);
      return accepted;
    },
  },
  {
    fault: "sixth-delivery-stops-subscription",
    // The redelivery delay doubles each time.
    options: { redeliveryMs: 1_500 },
    with: Array(6).fill("refused"),
    without: [...Array(8).fill("refused"), "next"],
    async run({ subscribe, publish }, expected) {
      const consumer = await subscribe();
      const stream = consumer.receive();
      await publish("refused");
      const deliveries = expected.filter((text) => text === "refused").length;
      for (let i = 0; i < deliveries; i++) {
        const message = (await stream.count(i + 1))[i] as Stream["messages"][number];
        await (i < 7 ? consumer.nack(message) : consumer.ack(message));
      }
      await publish("next");
      await consumer.ack(...(await stream.count(expected.length)).slice(deliveries));
      return textsOf(stream, expected.length);
    },
  },
  {
    fault: "lag-is-lost",
    with: numbered(256, 44),
    without: numbered(300),
    run: fallBehind,
  },
  {
    fault: "lag-stops-subscription",
    version: "0.17",
    with: numbered(256),
    without: numbered(300),
    run: fallBehind,
  },
  {
    fault: "redelivery-waits-for-publish",
    with: ["older", "newest"],
    without: ["older", "newest", "older"],
    async run({ subscribe, publish }, expected) {
      const consumer = await subscribe();
      const stream = consumer.receive();
      await publish("older", "newest");
      const [older, newest] = (await stream.count(2)) as [Stream["messages"][number], Stream["messages"][number]];
      await consumer.ack(newest);
      await consumer.nack(older);
      return textsOf(stream, expected.length);
    },
  },
  {
    fault: "resumed-subscription-stops",
    with: ["0", "1", "2", "moved", "3", "4"],
    without: ["0", "1", "2", "3", "4", "moved"],
    async run({ broker, subscribe, publish, move }, expected) {
      const first = await subscribe();
      const before = first.receive();
      await publish("0");
      await first.ack(...(await before.count(1)));
      await move();
      const second = await subscribe();
      const stream = second.receive();
      await publish("1");
      await second.ack(...(await stream.count(1)));
      await Promise.all(["2", "3", "4"].map((text) => broker.publish(topic, text)));
      const texts = await textsOf(stream, expected.indexOf("moved") - 1);
      await second.ack(...stream.messages.slice(1));
      await move();
      const rest = (await subscribe()).receive();
      return ["0", ...texts, "moved", ...(await textsOf(rest, expected.length - texts.length - 2))];
    },
  },
  {
    fault: "moved-stream-stays-open",
    with: ["CLOSE"],
    without: ["CLOSE", "end"],
    async run({ subscribe, move }, expected) {
      const consumer = await subscribe();
      const stream = consumer.receive();
      await stream.accepted;
      await move();
      const health = await consumer.health();
      const end = await Promise.race([stream.ended, ...(expected.length === 1 ? [sleep(1_000)] : [])]);
      return end === undefined ? [health] : [health, end];
    },
  },
  {
    fault: "killed-broker-loses-log",
    with: ["after at 0"],
    without: ["before at 0", "after at 1"],
    async run({ broker, owner, subscribe, publish }, expected) {
      await (await subscribe()).receive().accepted;
      await publish("before");
      const killed = owner();
      await broker.kill(killed);
      await eventually(owner, 1 - killed);
      const stream = (await subscribe()).receive();
      await publish("after");
      const texts = await textsOf(stream, expected.length);
      return texts.map((text, i) => `${text} at ${stream.messages[i]?.msgId?.topicOffset}`);
    },
  },
  {
    fault: "standby-never-takes-over",
    with: [],
    without: ["0", "1"],
    async run({ subscribe, publish }, expected) {
      const type = Type.Failover;
      const active = await subscribe({ type, name: "active" });
      const first = active.receive();
      const standby = (await subscribe({ type, name: "standby" })).receive();
      await publish("0");
      await first.count(1);
      first.leave();
      await eventually(active.health, "CLOSE");
      await publish("1");
      return textsOf(standby, expected.length);
    },
  },
];

async function attempt({ run, options }: Trial, expected: string[], faults?: BrokerOptions["faults"]) {
  const broker = await startBroker({ brokers: 2, loadMs: 1, failoverMs: 50, ...options, faults });
  const owner = () => broker.topics()[0]?.owner ?? 0;
  const isServed = () => broker.topics()[0]?.servedBy.includes(owner());
  const world: World = {
    broker,
    owner,
    async publish(...texts) {
      for (const text of texts) {
        await broker.publish(topic, text);
      }
    },
    async subscribe(more) {
      await eventually(isServed, true);
      return subscriber({ topic, over: connection(broker.urls[owner()]), ...more });
    },
    move: () => broker.moveTopic(topic, 1 - owner()),
  };
  try {
    await broker.createTopic(topic);
    expect(await run(world, expected)).toEqual(expected);
  } finally {
    await broker.close();
  }
}

test.concurrent.each(trials)("emulates $fault", async (trial) => {
  await attempt(trial, trial.without);
  await attempt(trial, trial.with, [trial.fault]);
  await attempt(trial, trial.with, trial.version ?? "0.15.1");
});

test("emulates unread-stream-blocks-subscription", async () => {
  for (const [faults, expected] of [
    [[], numbered(30)],
    [["unread-stream-blocks-subscription"], expect.toSatisfy(({ length }) => length > 0 && length < 15)],
  ] as const) {
    await using broker = await startBroker({ generation: "0.17", maxUnackedMessages: 100, faults });
    await broker.createTopic(topic);
    const type = Type.Shared;
    const session = connect(broker.urls[0] as string);
    const unread = await subscriber({ topic, type, name: "unread", over: connection(broker.urls[0]) });
    const body = toBinary(ReceiveRequestSchema, create(ReceiveRequestSchema, { consumerId: unread.id }));
    const fields = { ":method": "POST", ":path": "/danube.ConsumerService/ReceiveMessages" };
    const call = session.request({ ...fields, "content-type": "application/grpc", te: "trailers" });
    call.end(Uint8Array.of(0, 0, 0, 0, body.length, ...body));
    await once(call, "response");
    const stream = (await subscriber({ topic, type, name: "reads", over: connection(broker.urls[0]) })).receive();
    await stream.accepted;
    const texts = numbered(60).map((text) => text.padEnd(20_000));
    // The unread stream does not block producers.
    for (const text of texts) {
      await broker.publish(topic, text);
    }
    await sleep(500);
    expect(stream.texts()).toEqual(faults.length === 0 ? texts.filter((_, i) => i % 2 === 1) : expected);
    session.destroy();
  }
});

test("each emulated broker version enables only the faults that affect that version", () => {
  const mended = (version: "0.17" | "0.19") => {
    const left = resolveFaults(version, "0.19");
    return [...resolveFaults("0.15.1", "0.19")].filter((fault) => !left.has(fault));
  };
  // Two more are in cursors.test.ts.
  expect(resolveFaults("0.15.1", "0.19").size).toBe(trials.filter(({ version }) => !version).length + 2);
  expect(mended("0.17")).toEqual(["unread-stream-blocks-topic", "lag-is-lost"]);
  expect(mended("0.19")).toEqual([
    "unread-stream-blocks-topic",
    "lag-is-lost",
    "resumed-subscription-stops",
    "killed-broker-loses-log",
    "standby-never-takes-over",
    "cursor-is-stored-late",
    "new-subscription-waits-for-publish",
  ]);
  for (const version of ["0.17", "0.19"] as const) {
    expect(resolveFaults(version, "0.19")).toContain("unread-stream-blocks-subscription");
  }
});

test("rejects unknown faults", async () => {
  const wrong = (faults: unknown) => startBroker({ faults } as BrokerOptions);
  await expect(wrong(["idle"])).rejects.toThrow('"faults" must be one of "unread-stream-blocks-topic", ');
  await expect(wrong("0.15")).rejects.toThrow(
    '"faults" must be one of "0.15.1", "0.17", "0.19" or an array of fault names; received "0.15"',
  );
});
