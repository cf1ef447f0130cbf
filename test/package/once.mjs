// Classes and state are shared across entry points, whether they are loaded with import or require.
import { deepEqual, equal } from "node:assert/strict";
import { createRequire } from "node:module";

const name = "@danube-messaging/client";
const require = createRequire(import.meta.url);
const paths = [name, `${name}/web`, `${name}/web/full`];
const [main, ...others] = [...(await Promise.all(paths.map((path) => import(path)))), ...paths.map(require)];
for (const other of others) {
  equal(other.DanubeError, main.DanubeError);
  equal(other.CallFailure, main.CallFailure);
}

const broker = await require(`${name}/testing`).startBroker();
const admin = require(`${name}/admin`).connectAdmin(broker.adminUrl);
const refusal = await admin.topics.describe("/default/none").catch((error) => error);
// Not instanceof, which also matches errors from other copies of the package.
equal(refusal.constructor, main.DanubeError);

// The record of handled messages is shared by all clients in the process.
const topic = "/default/once";
await broker.createTopic(topic);
const clients = [main, require(name)].map(({ connect }) => connect({ brokers: broker.urls, onEvent() {} }));
const subscriptions = await Promise.all(clients.map((danube) => danube.subscribe({ topic, subscription: "s" })));
const seen = [];
for (const { run } of subscriptions) {
  void run(({ text }) => seen.push(text()));
}
const sender = main.connect({ brokers: broker.urls, onEvent() {} });
const { send } = await sender.createProducer({ topic, deduplicate: true });
broker.fault({ rpc: "SendMessage", drop: "response" });
await send("twice");
await broker.acknowledged(topic, "s");
deepEqual([broker.messages(topic).length, seen], [2, ["twice"]]);
await Promise.all([...clients, sender, admin].map((one) => one.close()));
await broker.close();
console.log("all exist once");
