import { connect, type Danube, type Subscription } from "../src/entries/main.ts";
import type { Connect } from "./checkout.ts";
import type { Feed, Feeder } from "./feed.ts";
import { freshTopic, type Load, payload } from "./loads.ts";
import { measure, type Row } from "./row.ts";
import type { Server } from "./servers.ts";

/** Of a server that feeds by itself. */
const noFeed: Feed = { begin() {}, acknowledged() {}, end() {} };

/** A loop over the messages of a topic that the feeder keeps filled; without one, the server does that. */
export function consumerRow(
  { name: server, brokers }: Server,
  name: string,
  feeder: Feeder | undefined,
  partitions = 1,
  connectClient: Connect = connect,
): Row {
  // One for all rounds, as programs have it. It holds no process.
  let danube: Danube | undefined;
  return {
    server,
    name,
    inFlight: 0,
    async run(seconds) {
      danube ??= connectClient({ brokers });
      const topic = freshTopic();
      const feed = (await feeder?.feed(topic, partitions)) ?? noFeed;
      const subscription = await danube.subscribe({
        topic,
        subscription: "bench",
        create: { dispatch: "reliable" },
      });
      feed.begin();
      return measure(reading(subscription, feed), seconds);
    },
  };
}

function reading(subscription: Subscription, feed: Feed): Load {
  let acknowledged = 0;
  let bytes = 0;
  const loop = async () => {
    for await (const message of subscription) {
      // Whoever gets a message looks at it.
      bytes += message.payload.length;
      acknowledged++;
      feed.acknowledged();
    }
  };
  const ended = loop();
  // Whoever stops it is told; until then nobody is.
  ended.catch(() => {});
  return {
    acknowledged: () => acknowledged,
    async stop() {
      await subscription.close();
      feed.end();
      await ended;
      if (bytes < acknowledged * payload.length) {
        throw new Error(`${acknowledged} messages had ${bytes} bytes`);
      }
    },
  };
}
