import { setTimeout as sleep } from "node:timers/promises";
import * as api from "@opentelemetry/api";
import { expect, test, vi } from "vitest";
import { json } from "../../../src/entries/main.ts";
import { openTelemetry } from "../../../src/entries/otel.ts";
import { avro } from "../../../src/schema/avro/avro.ts";
import { numbered } from "../../contract/consumers/gather.ts";
import { startSdk } from "../otel/sdk.ts";
import { failure, soon, warningsOf, world } from "../support/world.ts";

vi.setConfig({ testTimeout: 30_000 });
const [topic, replies] = ["/default/prices", "/default/_replies"];
const service = { topic, subscription: "service", create: { dispatch: "reliable" } } as const;

test.each(["0.15", "0.17", "0.19"] as const)(
  "limits a burst to 200 in-flight requests (Danube %s)",
  async (generation) => {
    const { danube, client, broker, admin } = await world({
      generation,
      faults: generation === "0.15" ? "0.15.1" : generation,
      brokers: 3,
    });
    const prices = await client().subscribe(service);
    const both = await Promise.all([0, 1].map(() => danube.createRequester({ topic })));
    const all = Promise.all(numbered(700).map(async (text, i) => (await both[i % 2]?.request(text))?.text()));
    await expect.poll(() => broker.messages(topic).length, soon).toBe(200);
    await sleep(100);
    expect(broker.messages(topic)).toHaveLength(200);
    void prices.run(({ text, reply }) => reply(text()));
    expect(await all).toEqual(numbered(700));
    expect([(await admin.subscriptions.list(replies)).length, warningsOf(danube)]).toEqual([1, []]);
    await danube.close();
    expect(await admin.subscriptions.list(replies)).toHaveLength(generation === "0.15" ? 1 : 0);
  },
);

test("supports replies with different schemas on one reply topic", async () => {
  const { danube } = await world();
  const price = avro<{ price: number }>("price", {
    encoding: "datum",
    schema: { type: "record", name: "Price", fields: [{ name: "price", type: "int" }] },
  });
  const schema = json<{ sku: number }>("sku", { schema: { type: "object" } });
  void (await danube.subscribe({ ...service, schema })).run(({ payload, reply }) =>
    payload.sku ? reply({ price: 3 }, { schema: price }) : reply(payload, { schema }),
  );
  const [one, other] = await Promise.all([
    danube.createRequester({ topic, schema, replySchema: price }),
    danube.createRequester({ topic, schema, replySchema: schema }),
  ]);
  expect((await one.request({ sku: 1 })).payload.price).toBe(3);
  await one.close();
  expect((await other.request({ sku: 0 })).payload).toEqual({ sku: 0 });
  await expect(other.request({ sku: 1 })).rejects.toMatchObject({ code: "SCHEMA_REJECTED" });
});

test("rejects a pending request on timeout, abort or close()", async () => {
  const { danube, broker } = await world({ generation: "0.15" });
  const { request, close } = await danube.createRequester({ topic });
  await expect(request("late", { timeoutMs: 500 })).rejects.toMatchObject({ code: "TIMEOUT" });
  await expect(request("never", { signal: AbortSignal.abort() })).rejects.toMatchObject({ code: "CANCELED" });
  const asked = request("now");
  await expect.poll(() => broker.messages(topic).map(({ text }) => text), soon).toEqual(["late", "now"]);
  // Reply as a Rust responder does.
  for (const {
    text,
    attributes: { "x-danube-reply-to": to = "", "x-danube-correlation-id": id = "" },
  } of broker.messages(topic)) {
    await broker.publish(to, text, { attributes: { "x-danube-correlation-id": id } });
    await broker.publish(to, "second", { attributes: { "x-danube-correlation-id": id } });
  }
  expect((await asked).text()).toBe("now");
  await Promise.all([expect(request("open")).rejects.toMatchObject({ code: "CLOSED" }), close()]);
  await expect(request("closed")).rejects.toMatchObject({ code: "CLOSED" });
});

test("replies to requests from the Rust client", async () => {
  const { danube, broker, admin } = await world({ brokers: 3 });
  const theirs = "/default/theirs";
  const prices = await danube.subscribe(service);
  const ask = () =>
    broker.publish(topic, "?", { attributes: { "x-danube-reply-to": theirs, "x-danube-correlation-id": "req-1" } });
  async function answer(): Promise<unknown> {
    let code: unknown;
    await ask();
    await prices.run(({ reply }) => reply("!").catch((error) => (code = error.code)), { limit: 1 });
    return code;
  }
  expect(await answer()).toBe("TOPIC_NOT_FOUND");
  await broker.createTopic(theirs, { intent: "realtime" });
  await answer();
  await ask();
  await prices.run(() => Promise.reject(new Error("no")), { limit: 1, retries: 0 });
  expect(broker.messages(theirs).map(({ text, attributes }) => [text, attributes])).toEqual([
    ["!", { "x-danube-correlation-id": "req-1" }],
  ]);
  await admin.topics.delete(theirs);
  await expect.poll(answer, soon).toBe("TOPIC_NOT_FOUND");
  expect(broker.topics()).toHaveLength(1);
});

test("failed requests do not block the service", async () => {
  const { danube, broker } = await world();
  void (await danube.subscribe(service)).run(() => Promise.reject(new Error("no such sku")), { retries: 0 });
  const { request } = await danube.createRequester({ topic });
  for (const text of numbered(12)) {
    await expect(request(text)).rejects.toMatchObject(failure("HANDLER_FAILED", /no such sku/));
  }
  await broker.acknowledged(topic, "service");
});

test("a handler receives the reply to its request while the client is closing", async () => {
  const { danube, client, broker } = await world();
  const { request } = await danube.createRequester({ topic });
  const orders = await danube.subscribe({ ...service, topic: "/default/orders" });
  void (await client().subscribe(service)).run(async ({ reply }) => {
    void danube.close();
    await sleep(200);
    await reply(3);
  });
  await broker.publish(orders.topic, "order");
  expect(await orders.run(() => request("?"))).toMatchObject({ handled: 1 });
});

test("rejects a reply topic whose name starts with the request topic name", async () => {
  const { danube, broker } = await world();
  await danube.createRequester({ topic: "/default/_re" });
  expect(broker.topics().map((one) => one.topic)).toEqual(["/default/_re", "/default/0-replies"]);
  await expect(danube.createRequester({ topic, replyTopic: `${topic}-replies` })).rejects.toThrow(TypeError);
});

test("records the request, handler and reply spans in one trace", async () => {
  const sdk = startSdk();
  const danube = (await world()).client({ telemetry: openTelemetry(api) });
  void (await danube.subscribe(service)).run(({ reply, json }) => reply(json()), { retries: 0 });
  const { request } = await danube.createRequester({ topic });
  await request(3);
  await expect(request("no JSON")).rejects.toThrow();
  await danube.close();
  const [sent, handled, answered] = [sdk.ended("send", topic), sdk.ended("process", topic), sdk.ended("send", replies)];
  expect(handled.map(({ parent }) => parent)).toEqual(sent.map(({ own }) => own));
  expect([answered[0]?.parent, answered[1]?.links]).toEqual([handled[0]?.own, [sent[1]?.own]]);
});
