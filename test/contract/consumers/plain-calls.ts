import { type StreamMessage, ConsumerRequest_SubscriptionType as Type } from "../../../gen/danube/danube_api_pb.ts";
import {
  failure,
  type Stream,
  type Subscriber,
  type SubscriberOptions,
  subscriber,
} from "../../support/grpc-consumers.ts";
import { sleep } from "../../support/sleep.ts";
import { equal, ok } from "../assert.ts";
import type { Case, CaseContext } from "../fixture.ts";
import { move } from "./moves.ts";

type JoinOptions = Partial<Omit<SubscriberOptions, "topic">>;

/** Creates a topic with the client, and returns functions that consume it with plain gRPC calls. */
async function setUp(context: CaseContext, dispatch: "reliable" | "non-reliable" = "reliable") {
  const topic = context.topic();
  const { send } = await context.connect().createProducer({ topic, dispatch });
  const over = await context.connectToOwner(topic);
  const join = (options: JoinOptions = {}) => subscriber({ topic, over, ...options });
  return {
    topic,
    over,
    send,
    join,
    async sendAll(...texts: string[]) {
      for (const text of texts) {
        await send(text);
      }
    },
    /** Subscribes, and waits until the stream is open. */
    async open(options?: JoinOptions): Promise<[Subscriber, Stream]> {
      const consumer = await join(options);
      const stream = consumer.receive();
      await stream.accepted;
      return [consumer, stream];
    },
  };
}

/** Waits for `count` messages, and returns each text with its delivery count. */
async function deliveriesOf(stream: Stream, count: number): Promise<string[]> {
  return (await stream.count(count)).map(({ deliveryCount }, i) => `${stream.texts()[i]} #${deliveryCount}`);
}

const notServed = (topic: string) =>
  `Unavailable: topic ${topic} is not served by this broker any more, look it up again`;
const unknownConsumer = ({ id }: Subscriber) =>
  `Unavailable: The consumer with the id ${id} is not on this broker any more, subscribe again`;

const closeCases: Case[] = [
  {
    name: "CloseConsumer ends the stream, frees an exclusive subscription, and keeps its position",
    async run(context) {
      const { open, join, sendAll } = await setUp(context);
      const [first, stream] = await open({ name: "first" });
      await sendAll("0", "1");
      await first.ack(...(await stream.count(2)).slice(0, 1));
      ok((await failure(join({ name: "second" }))).startsWith("PermissionDenied"), "a second consumer to be rejected");
      await first.close();
      equal([await stream.ended, await first.health()], ["end", "CLOSE"]);
      equal(await first.receive().ended, unknownConsumer(first));
      // The ID is unknown by now.
      await first.close();
      await sendAll("2");
      const [, next] = await open({ name: "second" });
      equal(await deliveriesOf(next, 2), ["1 #2", "2 #1"]);
    },
  },
  ...(["Exclusive", "Shared", "Failover", "KeyShared"] as const).map(
    (name): Case => ({
      name: `Subscribe and CloseConsumer create a subscription of type ${name} that keeps a backlog`,
      async run(context) {
        const { open, join, sendAll } = await setUp(context);
        await sendAll("earlier");
        const visitor = await join({ type: Type[name] });
        await visitor.close();
        await sendAll("kept");
        const [consumer, stream] = await open({ type: Type[name] });
        ok(consumer.id !== visitor.id, "a new ID for the same name");
        equal(await deliveriesOf(stream, 1), ["kept #1"]);
      },
    }),
  ),
  ...(["Shared", "Failover", "KeyShared"] as const).map(
    (name): Case => ({
      name: `CloseConsumer passes the unacknowledged messages of a ${name} consumer to another`,
      async run(context) {
        const { open, send } = await setUp(context);
        const [first, stream] = await open({ type: Type[name], name: "first" });
        await send("a", { key: "a" });
        await send("b", { key: "b" });
        await stream.count(2);
        const [, other] = await open({ type: Type[name], name: "second" });
        await first.close();
        equal(await deliveriesOf(other, 2), ["a #2", "b #2"]);
      },
    }),
  ),
];

const positionCases: Case[] = [
  {
    name: "the initial position applies only to a new subscription",
    async run(context) {
      const { open, join, sendAll } = await setUp(context);
      await sendAll("0", "1");
      await (await join({ subscription: "existing" })).close();
      await sendAll("2");
      const [, existing] = await open({ subscription: "existing", from: "Earliest" });
      const [, earliest] = await open({ subscription: "earliest", from: "Earliest" });
      const [, latest] = await open({ subscription: "latest", from: "Latest" });
      await sendAll("3");
      await Promise.all([existing.count(2), earliest.count(4), latest.count(1)]);
      equal([existing.texts(), earliest.texts(), latest.texts()], [["2", "3"], ["0", "1", "2", "3"], ["3"]]);
    },
  },
  {
    name: "a non-reliable topic rejects the earliest position, also for an existing consumer",
    async run(context) {
      const { topic, open, join, sendAll } = await setUp(context, "non-reliable");
      const expected = `FailedPrecondition: topic ${topic} is non-reliable and keeps no history: initial position Earliest needs a reliable topic`;
      equal(await failure(join({ from: "Earliest" })), expected);
      const [, stream] = await open();
      equal(await failure(join({ from: "Earliest" })), expected);
      await sendAll("0");
      equal(await deliveriesOf(stream, 1), ["0 #1"]);
    },
  },
];

const redeliveryCases: Case[] = [
  {
    name: "a checkpoint keeps its white space, can be replaced after a takeover, and outlasts the delivery count",
    needsAdmin: true,
    async run(context) {
      const { topic, over, open, sendAll } = await setUp(context);
      const [consumer, stream] = await open();
      await sendAll("0");
      const [{ msgId }] = (await stream.count(1)) as [StreamMessage];
      async function save(text: string): Promise<void> {
        const request = { ...(msgId && { msgId }), subscriptionName: "s", checkpoint: new TextEncoder().encode(text) };
        ok((await over.consumers.reportProgress(request)).accepted, "the checkpoint to be accepted");
      }
      async function firstOf(next: Stream): Promise<[string, number]> {
        const [{ attributes, deliveryCount }] = (await next.count(1)) as [StreamMessage];
        return [atob(attributes["x-danube-checkpoint-b64"] ?? ""), deliveryCount];
      }
      await save("null\r\t ");
      equal(await firstOf(consumer.receive()), ["null\r\t ", 2]);
      await save("{}\t");
      equal(await firstOf(consumer.receive()), ["{}\t", 3]);
      if (await move(context, topic)) {
        equal(await firstOf((await open({ over: await context.connectToOwner(topic) }))[1]), ["{}\t", 1]);
      }
    },
  },
  {
    name: "the delivery count grows with a Nack and with each new stream, separately for each subscription",
    async run(context) {
      const { open, join, sendAll } = await setUp(context);
      const other = await join({ subscription: "other" });
      const [consumer, stream] = await open();
      await sendAll("0");
      await consumer.nack((await stream.count(1))[0] as StreamMessage);
      equal(await deliveriesOf(stream, 2), ["0 #1", "0 #2"]);
      equal(await deliveriesOf(consumer.receive(), 1), ["0 #3"]);
      equal(await stream.ended, "end");
      equal(await deliveriesOf(other.receive(), 1), ["0 #1"]);
    },
  },
  {
    name: "a failover standby receives the whole window in order when the active consumer disconnects",
    async run(context) {
      const { open, sendAll } = await setUp(context);
      const [active, stream] = await open({ type: Type.Failover, name: "active" });
      const [, standby] = await open({ type: Type.Failover, name: "standby" });
      await sendAll("0", "1");
      await active.nack((await stream.count(2))[0] as StreamMessage, 60_000);
      equal(standby.texts(), []);
      stream.leave();
      equal(await deliveriesOf(standby, 2), ["0 #2", "1 #2"]);
      // The former active consumer returns as a standby.
      const [, returned] = await open({ type: Type.Failover, name: "active" });
      await sendAll("2");
      equal([await deliveriesOf(standby, 3), returned.texts()], [["0 #2", "1 #2", "2 #1"], []]);
    },
  },
];

const failover = (name: string) => ({ type: Type.Failover, name });

const standbyCases: Case[] = [
  ...(["reliable", "non-reliable"] as const).map(
    (dispatch): Case => ({
      name: `a failover standby that is promoted between Subscribe and ReceiveMessages stays active until it closes (${dispatch})`,
      async run(context) {
        const { open, join, sendAll } = await setUp(context, dispatch);
        await open(failover("common"));
        const [backup, promoted] = await open(failover("backup"));
        const newest = await join(failover("common"));
        await sendAll("0");
        await promoted.count(1);
        const stream = newest.receive();
        await stream.accepted;
        const [, next] = await open(failover("next backup"));
        await sendAll("1");
        await promoted.count(2);
        await backup.close();
        await sendAll("2");
        // The consumer that subscribed first is promoted.
        const expected = dispatch === "reliable" ? ["0", "1", "2"] : ["2"];
        await stream.count(expected.length);
        equal([stream.texts(), next.texts(), await promoted.ended], [expected, [], "end"]);
      },
    }),
  ),
  {
    name: "a subscription that was loaded as exclusive rejects a failover consumer with another name",
    async run(context) {
      const { open, join } = await setUp(context);
      const [first] = await open({ type: Type.Exclusive, name: "first" });
      ok((await failure(join(failover("second")))).includes("can't be shared"), "the second name is rejected");
      await first.close();
      await join(failover("second"));
      ok((await failure(join(failover("third")))).includes("can't be shared"), "the type stays exclusive");
    },
  },
];

/** Gives a shared consumer three messages, connects a second consumer, and subscribes again under the first name. */
async function pauseFirstOfTwo(context: CaseContext) {
  const fixture = await setUp(context);
  const { open, join, sendAll } = fixture;
  const [first, stream] = await open({ type: Type.Shared, name: "first" });
  await sendAll("0", "1", "2");
  const held = (await stream.count(3)) as [StreamMessage, StreamMessage, StreamMessage];
  const [second, other] = await open({ type: Type.Shared, name: "second" });
  equal([(await join({ type: Type.Shared, name: "first" })).id, await stream.ended], [first.id, "end"]);
  return { ...fixture, first, held, second, other };
}

// Danube does not document any of this, and handing back messages relies on all of it.
const pauseCases: Case[] = [
  {
    name: "a shared consumer that subscribes again receives nothing more, but keeps its messages",
    async run(context) {
      const { first, held, other, sendAll } = await pauseFirstOfTwo(context);
      await sendAll("3", "4");
      equal(await deliveriesOf(other, 2), ["3 #1", "4 #1"]);
      await first.ack(held[0]);
      await first.nack(held[2]);
      equal([await deliveriesOf(other, 3), await first.health()], [["3 #1", "4 #1", "2 #2"], "OK"]);
      await first.close();
      await sendAll("5");
      equal((await deliveriesOf(other, 5)).slice(3), ["1 #2", "5 #1"]);
    },
  },
  {
    name: "a paused consumer keeps its messages beside a stream under a new name, but not under its own",
    async run(context) {
      const { first, held, second, open, sendAll } = await pauseFirstOfTwo(context);
      await second.close();
      const [successor, renamed] = await open({ type: Type.Shared, name: "successor" });
      await sendAll("3");
      equal(await deliveriesOf(renamed, 1), ["3 #1"]);
      await successor.ack(held[0], ...renamed.messages);
      await successor.close();
      equal(await deliveriesOf(first.receive(), 2), ["1 #2", "2 #2"]);
    },
  },
  {
    name: "an extension by 0 ms shows whether a message is unacknowledged, and a Nack of an unknown offset does nothing",
    async run(context) {
      const { first, held, other, over, sendAll } = await pauseFirstOfTwo(context);
      const isOpen = async ({ msgId }: StreamMessage) =>
        (await over.consumers.extendVisibility({ subscriptionName: "s", ...(msgId && { msgId }) })).success;
      await first.ack(held[0]);
      const msgId = held[1].msgId && { ...held[1].msgId, topicOffset: 2n ** 64n - 1n };
      await first.nack({ ...held[1], ...(msgId && { msgId }) });
      equal([await isOpen(held[0]), await isOpen(held[1])], [false, true]);
      await sendAll("3");
      equal(await deliveriesOf(other, 1), ["3 #1"]);
    },
  },
  {
    name: "ExplainConsumerStall counts the messages of a paused consumer, but not the consumer",
    needsAdmin: true,
    async run(context) {
      const { topic } = await pauseFirstOfTwo(context);
      const [diagnosis] = await context.admin().subscriptions.explain(topic, "s");
      equal([diagnosis?.consumers, diagnosis?.open], [1, 3]);
    },
  },
  {
    name: "ExplainConsumerStall counts an exhausted message as in flight, until a higher limit revives it",
    needsAdmin: true,
    async run(context) {
      const { topic, join, sendAll } = await setUp(context);
      const { subscriptions } = context.admin();
      await subscriptions.setFailurePolicy(topic, "s", { maxRedeliveryCount: 0 });
      const consumer = await join();
      const first = consumer.receive();
      await first.accepted;
      await sendAll("0");
      await consumer.nack((await first.count(1))[0] as StreamMessage);
      await sendAll("1");
      const second = consumer.receive();
      await second.accepted;
      await sleep(700);
      const [diagnosis] = await subscriptions.explain(topic, "s");
      equal([diagnosis?.backlog, diagnosis?.open, second.texts()], [2, 1, []]);
      await subscriptions.setFailurePolicy(topic, "s", { maxRedeliveryCount: 1 });
      equal(await deliveriesOf(second, 2), ["0 #2", "1 #1"]);
    },
  },
];

const leaseCases: Case[] = [
  {
    name: "an extension is added to the deadline, and a new policy leaves the deadline as it is",
    needsAdmin: true,
    async run(context) {
      const { topic, over, open, sendAll } = await setUp(context);
      const setAckTimeout = (ackTimeoutMs: number) =>
        context.admin().subscriptions.setFailurePolicy(topic, "s", { ackTimeoutMs, baseRedeliveryDelayMs: 0 });
      await setAckTimeout(3_000);
      const [, stream] = await open();
      const sentAt = Date.now();
      await sendAll("0");
      const [{ msgId }] = (await stream.count(1)) as [StreamMessage];
      await over.consumers.extendVisibility({ subscriptionName: "s", extensionMs: 1_500n, ...(msgId && { msgId }) });
      await setAckTimeout(600_000);
      equal(await deliveriesOf(stream, 2), ["0 #1", "0 #2"]);
      ok(Date.now() - sentAt >= 4_400, "the redelivery to follow the timeout and the extension");
    },
  },
];

const endedStreamCases: Case[] = [
  ...(["Exclusive", "Shared", "Failover", "KeyShared"] as const).map(
    (name): Case => ({
      name: `a seek makes the broker forget a consumer of type ${name}, but leaves its stream open`,
      needsAdmin: true,
      async run(context) {
        const { topic, open, sendAll } = await setUp(context);
        const [consumer, stream] = await open({ type: Type[name] });
        await sendAll("0");
        await consumer.ack(...(await stream.count(1)));
        await context.admin().subscriptions.seek(topic, "s", 0);
        equal(await consumer.health(), "CLOSE");
        const [, next] = await open({ type: Type[name] });
        equal(await deliveriesOf(next, 1), ["0 #1"]);
        equal(await Promise.race([stream.ended, sleep(300).then(() => "open")]), "open");
      },
    }),
  ),
  {
    name: "a stream ends when its topic is deleted",
    needsAdmin: true,
    async run(context) {
      const { topic, open, sendAll } = await setUp(context);
      const [consumer, stream] = await open();
      await sendAll("0");
      const messages = await stream.count(1);
      await context.admin().topics.delete(topic);
      equal([await stream.ended, await consumer.health()], ["end", "CLOSE"]);
      equal(await failure(consumer.ack(...messages)), `NotFound: topic ${topic} does not exist`);
    },
  },
  ...(["reliable", "non-reliable"] as const).map(
    (dispatch): Case => ({
      name: `a stream ends when its ${dispatch} topic moves, and the old owner rejects further calls`,
      needsAdmin: true,
      async run(context) {
        const { topic, over, open, sendAll } = await setUp(context, dispatch);
        const [consumer, stream] = await open();
        await sendAll("0");
        const [message] = (await stream.count(1)) as [StreamMessage];
        if (!(await move(context, topic))) {
          return;
        }
        equal([await stream.ended, await consumer.health()], ["end", "CLOSE"]);
        equal(await failure(consumer.ack(message)), notServed(topic));
        equal(await failure(over.producers.sendMessage(message)), notServed(topic));
        equal(await consumer.receive().ended, unknownConsumer(consumer));

        const [, resumed] = await open({ over: await context.connectToOwner(topic) });
        await sendAll("1");
        // The new owner counts from 1 again.
        const expected = dispatch === "reliable" ? ["0 #1", "1 #1"] : ["1 #1"];
        equal(await deliveriesOf(resumed, expected.length), expected);
      },
    }),
  ),
];

/** The broker's side of the consumer protocol, without the client. They hold the embedded broker to the real one. */
export const plainCallCases: Case[] = [
  ...closeCases,
  ...positionCases,
  ...redeliveryCases,
  ...standbyCases,
  ...pauseCases,
  ...leaseCases,
  ...endedStreamCases,
].map((testCase) => ({ ...testCase, knowsBrokers: true }));
