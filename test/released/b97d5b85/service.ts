import { deepEqual, equal } from "node:assert/strict";
import { connect } from "@danube-messaging/client";
import { startBroker } from "@danube-messaging/client/testing";

const broker = await startBroker({ generation: "0.19" });
const warnings: string[] = [];
const danube = connect({
  brokers: broker.urls,
  onEvent: (event) => event.type === "warning" && warnings.push(event.code),
});
const create = { dispatch: "reliable" } as const;
const [front, back, events] = ["/default/quotes", "/default/prices", "/default/events"];

const gateway = await danube.subscribe({ topic: front, subscription: "gateway", create });
const audit = await danube.subscribe({ topic: front, subscription: "audit", replies: false });
const pricing = await danube.subscribe({ topic: back, subscription: "pricing", create });
const forward = await danube.createProducer({ topic: back });
const announce = await danube.createProducer({ topic: events });

const { request } = await danube.createRequester({ topic: front });
const replying = request({ sku: 1 }, { attributes: { tenant: "a" }, controlAttributes: "drop", timeoutMs: 20_000 });

// With replies: false, neither a reply nor a failure reaches the requester.
await audit.run(
  async ({ reply }) => {
    await reply("from the audit log");
    throw new Error("audit failed");
  },
  { retries: 0, limit: 1 },
);
equal(broker.messages("/default/_replies").length, 0);

// "keep" forwards the request to another service. "drop" keeps only the application's attributes.
await gateway.run(
  async ({ bytes, attributes }) => {
    await forward.send(bytes, { attributes, controlAttributes: "keep" });
    await announce.send("quote requested", { attributes, controlAttributes: "drop" });
  },
  { limit: 1 },
);
await pricing.run(({ json, reply }) => reply({ price: 3 * json<{ sku: number }>().sku }), { limit: 1 });
deepEqual((await replying).json(), { price: 3 });
deepEqual({ ...broker.messages(events)[0]?.attributes }, { tenant: "a" });
equal(warnings.includes("ATTRIBUTES_FORWARDED"), false);

// By default, control attributes are kept, with a warning.
const attributes = { ...broker.messages(back)[0]?.attributes };
await announce.send("copied", { attributes });
equal(broker.messages(events)[1]?.attributes["x-danube-reply-to"], "/default/_replies");
equal(warnings.includes("ATTRIBUTES_FORWARDED"), true);

await danube.close();
await broker.close();
