import { setTimeout as sleep } from "node:timers/promises";
import { connect, type Danube, type Message, type Subscription } from "../src/entries/main.ts";
import type { Connect } from "./checkout.ts";
import type { Feeder } from "./feed.ts";
import { measure, type Row } from "./row.ts";
import type { Server } from "./servers.ts";
import type { ShapedLink } from "./shaped-link.ts";
import { type Load, payload, uniqueTopic } from "./workloads.ts";

/** A way to consume a topic. */
export interface Consumption {
  name: string;
  partitions: number;
  reader: "loop" | "batches" | "run";
  /** The link between the consumer and the brokers. Default: a direct connection. */
  link?: ShapedLink;
}

/** A checkout's library, and the feeder that publishes with it. */
export interface Side {
  connect: Connect;
  feeder: Feeder;
}

type Reader = (subscription: Subscription, handle: (message: Message) => void) => Promise<unknown>;

const readers: Record<Consumption["reader"], Reader> = {
  async loop(subscription, handle) {
    for await (const message of subscription) {
      handle(message);
    }
  },
  async batches(subscription, handle) {
    for await (const batch of subscription.batches()) {
      batch.forEach(handle);
    }
  },
  run: (subscription, handle) => subscription.run(handle),
};

/** The `message.id` of a message that carries a generated ID. */
const generatedIdPattern = /^[0-9a-f]{16}-\d+$/;
/** The client enlarges the window after it has seen a fast stream for a second. */
const windowGrowthMs = 2_000;

/** A row that consumes the message that the plain server repeats. */
export function plainServerRow({ name: server, brokers }: Server, connectClient: Connect = connect): Row {
  // One client for all rounds, as in an application. It does not keep the process alive.
  let danube: Danube | undefined;
  return {
    server,
    name: "socket",
    inFlight: 0,
    async run(seconds) {
      danube ??= connectClient({ brokers });
      const topic = uniqueTopic();
      await using producer = await danube.createProducer({ topic, dispatch: "reliable" });
      await producer.send(payload);
      const subscription = await danube.subscribe({ topic, subscription: "bench" });
      return await measure(startConsuming(subscription, readers.loop, connectClient === connect), seconds);
    },
  };
}

/** A row with one subscription for all rounds, as in an application. The feeder pauses between them. */
export function fedRow(server: Server, consumption: Consumption, side: Side, resources: AsyncDisposableStack): Row {
  const { name, partitions, reader, link } = consumption;

  async function open() {
    const brokers = link ? server.brokers.map(link.urlOf) : server.brokers;
    const danube = resources.use(side.connect({ brokers }));
    const topic = uniqueTopic();
    const feed = await side.feeder.feed(topic, partitions);
    resources.defer(feed.end);
    const subscription = await danube.subscribe({ topic, subscription: "bench" });
    const load = startConsuming(subscription, readers[reader], side.connect === connect, feed.recordAck);
    resources.defer(load.stop);
    feed.start();
    await sleep(windowGrowthMs);
    await feed.pause();
    return { feed, load };
  }

  let opened: ReturnType<typeof open> | undefined;
  return {
    server: server.name,
    name,
    inFlight: 0,
    async run(seconds) {
      opened ??= open();
      const { feed, load } = await opened;
      feed.start();
      return measure({ acknowledged: load.acknowledged, stop: feed.pause }, seconds);
    },
  };
}

/** With `expectsIds`, fails if the messages have spared the consumer the cost of deduplication. */
function startConsuming(subscription: Subscription, read: Reader, expectsIds: boolean, onAck = () => {}): Load {
  let acknowledged = 0;
  let bytes = 0;
  let lastId = "";
  const ended = read(subscription, (message) => {
    // Read the payload, as a real handler would.
    bytes += message.payload.length;
    lastId = message.id;
    acknowledged++;
    onAck();
  });
  // stop() reports the error. Until then, prevent an unhandled rejection.
  ended.catch(() => {});
  return {
    acknowledged: () => acknowledged,
    async stop() {
      await subscription.close();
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
