import { cacheIn, connect } from "@danube-messaging/client";
import { startBroker } from "@danube-messaging/client/testing";
import { save } from "../../record.mjs";

const broker = await startBroker({ port: 11000 });
const entries = {};
const cache = cacheIn({ get: (key) => entries[key], put: (key, value) => (entries[key] = value) });
const danube = connect({ brokers: broker.urls, cache, onEvent() {} });
const producers = [
  { topic: "/default/clicks" },
  { topic: "/default/orders", name: "shop", partitions: 2, dispatch: "reliable" },
];
for (const options of producers) {
  const { send } = await danube.createProducer(options);
  // The timeout marks the topic, or its first partition.
  broker.fault({ rpc: "SendMessage", delayMs: 2_000 });
  await send("unanswered", { timeoutMs: 500 }).catch(() => {});
}
await danube.close();
save("cache.json", { brokers: broker.urls, producers, entries });
await broker.close();
