import { expect } from "vitest";
import type { Danube, Handler, InstrumentedClient } from "../../../src/entries/main.ts";
import { numberedTexts } from "../../support/collect.ts";
import { failure, setUp, shortWaitMs, warningsOf } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";

const [topic, replies] = ["/default/prices", "/default/_replies"];
const service = { topic, subscription: "service", create: { dispatch: "reliable" } } as const;

scenario.slow("sends a burst of requests at once, and gets every reply", async (sim) => {
  const { danube, cluster, admin } = await setUp(sim, { brokers: 3 });
  const prices = await sim.spawn().connect().subscribe(service);
  const both = await Promise.all([0, 1].map(() => danube.createRequester({ topic })));
  const all = Promise.all(numberedTexts(700).map(async (text, i) => (await both[i % 2]?.request(text))?.text()));
  await sim.eventually(() => expect(cluster.messages(topic).length).toBe(700), shortWaitMs);
  void prices.run(({ text, reply }) => reply(text()));
  expect(await all).toEqual(numberedTexts(700));
  expect([(await admin.subscriptions.list(replies)).length, warningsOf(danube)]).toEqual([1, []]);
  await danube.close();
  expect(await admin.subscriptions.list(replies)).toEqual([]);
});

scenario("supports replies with different schemas on one reply topic", async (sim) => {
  const { app, danube } = await setUp(sim);
  const { avro, json } = app.modules;
  const price = avro<{ price: number }>("price", {
    encoding: "datum",
    schema: { type: "record", name: "Price", fields: [{ name: "price", type: "int" }] },
  });
  const schema = json<{ sku: number }>("sku", { schema: { type: "object" } });
  void (await danube.subscribe({ ...service, schema })).run(({ payload, reply }) =>
    payload.sku ? reply({ price: 3 }, { schema: price }) : reply(payload, { schema }),
  );
  const [first, other] = await Promise.all([
    danube.createRequester({ topic, schema, replySchema: price }),
    danube.createRequester({ topic, schema, replySchema: schema }),
  ]);
  expect((await first.request({ sku: 1 })).payload.price).toBe(3);
  await first.close();
  expect((await other.request({ sku: 0 })).payload).toEqual({ sku: 0 });
  await expect(other.request({ sku: 1 })).rejects.toMatchObject({ code: "SCHEMA_REJECTED" });
});

scenario("rejects a pending request on timeout, abort or close()", async (sim) => {
  const { danube, cluster } = await setUp(sim);
  const { request, close } = await danube.createRequester({ topic });
  await expect(request("late", { timeoutMs: 500 })).rejects.toMatchObject({ code: "TIMEOUT" });
  await expect(request("never", { signal: AbortSignal.abort() })).rejects.toMatchObject({ code: "CANCELED" });
  const pending = request("now");
  await sim.eventually(
    () => expect(cluster.messages(topic).map(({ text }) => text)).toEqual(["late", "now"]),
    shortWaitMs,
  );
  // Reply as a Rust responder does.
  for (const {
    text,
    attributes: { "x-danube-reply-to": to = "", "x-danube-correlation-id": id = "" },
  } of cluster.messages(topic)) {
    await cluster.publish(to, text, { attributes: { "x-danube-correlation-id": id } });
    await cluster.publish(to, "second", { attributes: { "x-danube-correlation-id": id } });
  }
  expect((await pending).text()).toBe("now");
  await Promise.all([expect(request("open")).rejects.toMatchObject({ code: "CLOSED" }), close()]);
  await expect(request("closed")).rejects.toMatchObject({ code: "CLOSED" });
});

scenario("a client that closes without waiting still deletes its reply subscription", async (sim) => {
  const { danube, admin } = await setUp(sim);
  void (await danube.subscribe(service)).run(({ reply }) => reply("3"));
  const caller = sim.spawn({ rttMs: 100 }).connect();
  await (await caller.createRequester({ topic })).request("tea");
  await caller.close({ timeoutMs: 0 });
  expect(await admin.subscriptions.list(replies)).toEqual([]);
});

scenario("replies to requests from the Rust client", async (sim) => {
  const { danube, cluster, admin } = await setUp(sim, { brokers: 3 });
  const foreignTopic = "/default/theirs";
  const prices = await danube.subscribe(service);
  const request = () =>
    cluster.publish(topic, "?", {
      attributes: { "x-danube-reply-to": foreignTopic, "x-danube-correlation-id": "req-1" },
    });
  async function respond(): Promise<unknown> {
    let code: unknown;
    await request();
    await prices.run(({ reply }) => reply("!").catch((error) => (code = error.code)), { limit: 1 });
    return code;
  }
  expect(await respond()).toBe("TOPIC_NOT_FOUND");
  await cluster.createTopic(foreignTopic, { intent: "realtime" });
  await respond();
  await request();
  await prices.run(() => Promise.reject(new Error("no")), { limit: 1, retries: 0 });
  expect(cluster.messages(foreignTopic).map(({ text, attributes }) => [text, attributes])).toEqual([
    ["!", { "x-danube-correlation-id": "req-1", "x-deduplication-id": expect.any(String) }],
  ]);
  await admin.topics.delete(foreignTopic);
  await sim.eventually(async () => expect(await respond()).toBe("TOPIC_NOT_FOUND"), shortWaitMs);
  expect(cluster.topics()).toHaveLength(1);
});

scenario.each<[string, Handler<Uint8Array>, string]>([
  ["an error", () => Promise.reject(Object.assign(new RangeError("secret"), { code: "E_SKU" })), "RangeError E_SKU"],
  ["a thrown string", () => Promise.reject("secret"), "Error"],
  ["a nack", ({ nack }) => nack({ reason: "out of stock" }), "out of stock"],
  ["a nack without a reason", ({ nack }) => nack(), "Error"],
  ["a nack and an error", ({ nack }) => Promise.reject(nack({ reason: "closed" }) ?? new Error("secret")), "closed"],
])("the requester learns only the public part of %s", async (sim, _, handler, text) => {
  const { danube } = await setUp(sim);
  void (await danube.subscribe(service)).run(handler, { retries: 0 });
  const { request } = await danube.createRequester({ topic });
  await expect(request("sku")).rejects.toMatchObject(failure("HANDLER_FAILED", new RegExp(`failed: ${text}$`)));
});

scenario("the requester learns the reason of a loop's last nack", async (sim) => {
  const { danube } = await setUp(sim);
  const requests = await danube.subscribe({ ...service, deadLetter: () => {} });
  void (async () => {
    for await (const { nack, attempt } of requests) {
      nack({ reason: `attempt ${attempt}` });
    }
  })();
  const { request } = await danube.createRequester({ topic });
  await expect(request("sku")).rejects.toMatchObject(failure("HANDLER_FAILED", /failed: attempt 4$/));
});

scenario("failed requests do not block the service", async (sim) => {
  const { danube, cluster } = await setUp(sim);
  void (await danube.subscribe(service)).run(() => Promise.reject(new Error("no such sku")), { retries: 0 });
  const { request } = await danube.createRequester({ topic });
  for (const text of numberedTexts(12)) {
    await expect(request(text)).rejects.toMatchObject(failure("HANDLER_FAILED", /failed: Error$/));
  }
  await cluster.acknowledged(topic, "service");
});

scenario("a handler receives the reply to its request while the client is closing", async (sim) => {
  const { danube, cluster } = await setUp(sim);
  const { request } = await danube.createRequester({ topic });
  const orders = await danube.subscribe({ ...service, topic: "/default/orders" });
  void (await sim.spawn().connect().subscribe(service)).run(async ({ reply }) => {
    void danube.close();
    await sim.sleep(200);
    await reply(3);
  });
  await cluster.publish(orders.topic, "order");
  expect(await orders.run(() => request("?"))).toMatchObject({ handled: 1 });
});

scenario("a reply topic may have any name but that of the request topic", async (sim) => {
  const { danube, cluster } = await setUp(sim);
  await danube.createRequester({ topic: "_re" });
  await danube.createRequester({ topic: "_re", replyTopic: "_re-answers" });
  const names = cluster.topics().map((info) => info.topic);
  expect(names).toEqual(["/default/_re", "/default/_replies", "/default/_re-answers"]);
  await expect(danube.createRequester({ topic: "_re", replyTopic: "default/_re" })).rejects.toThrow(
    '"replyTopic" must be different',
  );
});

scenario.each(["reliable", "non-reliable"])(
  "a timeout blames the dispatch only if it drops requests (%s)",
  async (sim, dispatch) => {
    const { danube, cluster } = await setUp(sim);
    await cluster.createTopic(topic, { dispatch });
    const { request } = await danube.createRequester({ topic });
    const reason = dispatch === "reliable" ? /was published; check/ : /was published to a non-reliable topic/;
    await expect(request("tea")).rejects.toMatchObject(failure("TIMEOUT", reason));
  },
);

scenario("a timeout names a reply subscription that another client has taken over", async (sim) => {
  const { danube } = await setUp(sim);
  void (await danube.subscribe(service)).run(({ reply }) => reply("3"));
  const options = { topic, replySubscription: "gateway-0" };
  const older = await sim.spawn().connect().createRequester(options);
  const newer = await sim.spawn().connect().createRequester(options);
  expect((await newer.request("tea")).text()).toBe("3");
  await expect(older.request("tea", { timeoutMs: 8_000 })).rejects.toMatchObject(
    failure("TIMEOUT", /another client uses the "replySubscription" gateway-0/),
  );
});

scenario.slow("custom telemetry adds attributes to replies and to queued requests", async (sim) => {
  const { app } = await setUp(sim);
  const instrument = (client: Danube): InstrumentedClient => ({
    ...client,
    instrumentProducer: (producer, { topic: traced }) => ({
      ...producer,
      send: (payload, options) =>
        producer.send(payload, { ...options, attributes: { ...options?.attributes, traced } }),
    }),
  });
  const danube = app.connect({ telemetry: { instrument } });
  void (await danube.subscribe(service)).run(({ attributes, json, reply }) =>
    reply(`${json<{ id: string }>().id} ${attributes["traced"]}`),
  );
  const { request } = await danube.createRequester({ topic });
  const reused = {};
  const ids = numberedTexts(205);
  const echoes = await Promise.all(ids.map((id) => request(Object.assign(reused, { id }))));
  expect(echoes.map(({ text, attributes }) => `${text()} ${attributes["traced"]}`)).toEqual(
    ids.map((id) => `${id} ${topic} ${replies}`),
  );
});

scenario.slow("a requester's full queue does not advise ready()", async (sim) => {
  const { app, danube } = await setUp(sim);
  const { request } = await danube.createRequester({ topic });
  app.link.hang();
  const payload = new Uint8Array(4_000_000);
  await expect(Promise.all(Array.from({ length: 17 }, () => request(payload)))).rejects.toThrow(/send fewer requests/);
});

scenario("the first reply of a wrapped JSON schema is encoded from the original value", async (sim) => {
  const { app, danube } = await setUp(sim);
  const opens = new Date(0);
  const base = app.modules.json("hours");
  const schema = { ...base, encode: (value: Date) => base.encode(value === opens) };
  void (await danube.subscribe(service)).run(({ reply }) => reply(opens, { schema }));
  const { request } = await danube.createRequester({ topic });
  expect((await request("when")).json()).toBe(true);
});
