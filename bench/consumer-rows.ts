import { connect, type Danube, type Message, type Subscription } from "../src/entries/main.ts";
import type { Connect } from "./checkout.ts";
import type { Feed, Feeder } from "./feed.ts";
import { measure, type Row } from "./row.ts";
import type { Server } from "./servers.ts";
import { startShapedLink } from "./shaped-link.ts";
import { type Load, payload, uniqueTopic } from "./workloads.ts";

/** The `message.id` of a message that carries a generated ID. */
const generatedIdPattern = /^[0-9a-f]{16}-\d+$/;

/** Sends the message that the plain server repeats. */
async function feedOnce(danube: Danube, topic: string): Promise<Feed> {
  await using producer = await danube.createProducer({ topic, dispatch: "reliable" });
  await producer.send(payload);
  return { start() {}, recordAck() {}, end() {} };
}

/** A row that consumes a topic. The feeder publishes the messages; without one, the server repeats one. */
export function consumerRow(
  { name: server, brokers }: Server,
  name: string,
  feeder: Feeder | undefined,
  partitions = 1,
  connectClient: Connect = connect,
  read: typeof readMessages = readMessages,
): Row {
  // One client for all rounds, as in an application. It does not keep the process alive.
  let danube: Danube | undefined;
  return {
    server,
    name,
    inFlight: 0,
    async run(seconds) {
      danube ??= connectClient({ brokers });
      const topic = uniqueTopic();
      const feed = await (feeder?.feed(topic, partitions) ?? feedOnce(danube, topic));
      const subscription = await danube.subscribe({
        topic,
        subscription: "bench",
        create: { dispatch: "reliable" },
      });
      feed.start();
      return measure(startConsuming(subscription, feed, connectClient === connect, read), seconds);
    },
  };
}

/** A row that consumes one partition with `run` instead of a loop. */
export function handlerRow(server: Server, feeder: Feeder, connectClient?: Connect): Row {
  return consumerRow(server, "handler", feeder, 1, connectClient, async (subscription, handle) => {
    await subscription.run(handle);
  });
}

/** A row that reads `batches()` over a distant link, where the rate depends on how much of the window a batch uses. */
export function batchesRow({ name: server, brokers }: Server, feeder: Feeder, connectClient: Connect = connect): Row {
  const rttMs = 20;
  return {
    server,
    name: `batches, ${rttMs} ms`,
    inFlight: 0,
    async run(seconds) {
      using link = await startShapedLink(brokers, { mbit: 100, rttMs });
      const relays = brokers.map(link.urlOf);
      const mapBrokerUrl = (url: string) => (relays.includes(url) ? url : link.urlOf(url));
      await using danube = connectClient({ brokers: relays, mapBrokerUrl });
      const topic = uniqueTopic();
      const feed = await feeder.feed(topic, 1);
      const subscription = await danube.subscribe({ topic, subscription: "bench" });
      feed.start();
      return await measure(startConsuming(subscription, feed, connectClient === connect, readBatches), seconds);
    },
  };
}

async function readMessages(subscription: Subscription, handle: (message: Message) => void): Promise<void> {
  for await (const message of subscription) {
    handle(message);
  }
}

async function readBatches(subscription: Subscription, handle: (message: Message) => void): Promise<void> {
  for await (const batch of subscription.batches()) {
    batch.forEach(handle);
  }
}

/** With `expectsIds`, fails if the messages have spared the consumer the cost of deduplication. */
function startConsuming(subscription: Subscription, feed: Feed, expectsIds: boolean, read = readMessages): Load {
  let acknowledged = 0;
  let bytes = 0;
  let lastId = "";
  const ended = read(subscription, (message) => {
    // Read the payload, as a real handler would.
    bytes += message.payload.length;
    lastId = message.id;
    acknowledged++;
    feed.recordAck();
  });
  // stop() reports the error. Until then, prevent an unhandled rejection.
  ended.catch(() => {});
  return {
    acknowledged: () => acknowledged,
    async stop() {
      await subscription.close();
      feed.end();
      await ended;
      if (bytes < acknowledged * payload.length) {
        throw new Error(`unexpected payload size: received ${bytes} bytes in ${acknowledged} messages`);
      }
      if (expectsIds && acknowledged > 0 && !generatedIdPattern.test(lastId)) {
        throw new Error(`expected a message with a generated ID, received "${lastId}"`);
      }
    },
  };
}
