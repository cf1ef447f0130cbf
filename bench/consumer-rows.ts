import { connect, type Danube, type Message, type Subscription } from "../src/entries/main.ts";
import { drainBacklog, subscriptionName, window } from "./backlog.ts";
import type { Connect } from "./checkout.ts";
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

/** A row that drains a backlog. `maxSeconds` is the duration of its longest run. */
export function backlogRow(
  server: Server,
  { name, partitions, reader, link }: Consumption,
  maxSeconds: number,
  connectClient: Connect = connect,
): Row {
  const brokers = link ? server.brokers.map(link.urlOf) : server.brokers;
  const run = drainBacklog(server, { connect: connectClient, partitions, maxSeconds }, async (topic, seconds) => {
    await using danube = connectClient({ brokers });
    const subscription = await danube.subscribe({ topic, subscription: subscriptionName, window });
    return await measure(startConsuming(subscription, readers[reader], connectClient === connect), seconds);
  });
  return { server: server.name, name, inFlight: 0, run };
}

/** With `expectsIds`, fails if the messages have spared the consumer the cost of deduplication. */
function startConsuming(subscription: Subscription, read: Reader, expectsIds: boolean): Load {
  let acknowledged = 0;
  let bytes = 0;
  let lastId = "";
  const ended = read(subscription, (message) => {
    // Read the payload, as a real handler would.
    bytes += message.payload.length;
    lastId = message.id;
    acknowledged++;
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
