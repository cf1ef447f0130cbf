import { connect, type Danube, type Subscription } from "../src/entries/main.ts";
import type { Connect } from "./checkout.ts";
import type { Feed, Feeder } from "./feed.ts";
import { measure, type Row } from "./row.ts";
import type { Server } from "./servers.ts";
import { type Load, payload, uniqueTopic } from "./workloads.ts";

/** For a server that generates its own messages. */
const noFeed: Feed = { start() {}, recordAck() {}, end() {} };

/** A row that consumes a topic in a loop. The feeder publishes the messages; without one, the server generates them. */
export function consumerRow(
  { name: server, brokers }: Server,
  name: string,
  feeder: Feeder | undefined,
  partitions = 1,
  connectClient: Connect = connect,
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
      const feed = (await feeder?.feed(topic, partitions)) ?? noFeed;
      const subscription = await danube.subscribe({
        topic,
        subscription: "bench",
        create: { dispatch: "reliable" },
      });
      feed.start();
      return measure(startConsuming(subscription, feed), seconds);
    },
  };
}

function startConsuming(subscription: Subscription, feed: Feed): Load {
  let acknowledged = 0;
  let bytes = 0;
  const loop = async () => {
    for await (const message of subscription) {
      // Read the payload, as a real handler would.
      bytes += message.payload.length;
      acknowledged++;
      feed.recordAck();
    }
  };
  const ended = loop();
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
    },
  };
}
