// Publishes and consumes 1 MB messages at the same time, with the options of connect() in its argument.
import { deepEqual } from "node:assert/strict";
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "@danube-messaging/client";

const danube = connect(JSON.parse(process.argv[2]));
// Older versions of Bun can crash when they collect the objects that validated the TLS settings.
await sleep(10);
globalThis.Bun?.gc(true);
const topic = "/default/large";
const subscription = await danube.subscribe({ topic, subscription: "s", create: { dispatch: "reliable" } });
const { send } = await danube.createProducer({ topic, dispatch: "reliable" });

const sent = Array.from({ length: 24 }, (_, i) => i);
const received = [];
const isIntact = (payload) => payload.length === 1_000_000 && payload.every((byte) => byte === payload[0]);
const consuming = subscription.run(({ payload }) => received.push(isIntact(payload) && payload[0]), { limit: 24 });
for (const byte of sent) {
  await send(new Uint8Array(1_000_000).fill(byte));
}
await consuming;

deepEqual(received, sent);
deepEqual(danube.status().counters.disconnected, 0);
await danube.close();
