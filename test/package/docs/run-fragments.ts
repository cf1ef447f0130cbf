// Runs code fragments of the docs in order, with the globals that context.d.ts declares.
//
//   node run-fragments.ts BROKER_URL FILE...
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { connect, json } from "@danube-messaging/client";
import { connectAdmin } from "@danube-messaging/client/admin";

/** A fragment that consumes never ends. It passes if it has not failed by then. */
const runMs = 3_000;

const [url = "", ...files] = process.argv.slice(2);
const order = { id: "o-1", total: 12 };
const orderSchema = { type: "object", properties: { id: { type: "string" }, total: { type: "number" } } };

for (const file of files) {
  const danube = connect({ brokers: url, onEvent() {} });
  const topic = "/default/doctest";
  const producer = await danube.createProducer({ topic, dispatch: "reliable" });
  const { send } = await danube.createProducer({ topic: "/default/any-value", schema: json("any-value") });
  const orders = await danube.subscribe({ topic, subscription: "doctest" });
  const helpers = { handle: async () => {}, insert: async () => {}, isDatabaseDown: () => false };
  const admin = connectAdmin(url);
  Object.assign(globalThis, { danube, admin, producer, send, orders, order, orderSchema, brokers: [url], ...helpers });

  await Promise.race([import(pathToFileURL(file).href), sleep(runMs)]).catch((cause) => {
    throw new Error(`${file} failed`, { cause });
  });
  await danube.close({ timeoutMs: 0 });
}
process.exit();
