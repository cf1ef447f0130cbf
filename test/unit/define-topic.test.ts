import { describe, expect, test } from "vitest";
import { mergeHandlerOptions } from "../../packages/nestjs/src/handler-options.ts";
import { resolveSubscribeOptions } from "../../src/consumer/options.ts";
import { connect, defineTopic, type SubscribeOptions, text } from "../../src/entries/main.ts";
import { definitionKey } from "../../src/provisioning/own-entries.ts";

const topic = "/default/orders";
const schema = text("orders-value");
const subscriptions = [
  { name: "billing", deadLetter: "/default/dead-orders" },
  { name: "mail", type: "exclusive" },
] as const;
const entries = { [definitionKey]: { topic, subscriptions: [{ name: "billing" }, subscriptions[1]] } };

test("gives producers and consumers the same settings", () => {
  const create = {
    dispatch: "reliable",
    partitions: 3,
    subscriptions: [{ name: "billing" }, { name: "mail", type: "exclusive" }],
  };
  expect(defineTopic({ topic, schema, partitions: 3, subscriptions })).toEqual({
    producer: { topic, schema, ...create },
    consumers: {
      billing: { topic, schema, subscription: "billing", deadLetter: "/default/dead-orders", create, ...entries },
      mail: { topic, schema, subscription: "mail", type: "exclusive", create, ...entries },
    },
  });
});

test("with create: false, nothing creates the topic or lists its subscriptions", () => {
  const { producer, consumers } = defineTopic({ topic, schema, partitions: 3, subscriptions, create: false });
  expect(producer).toEqual({ topic, schema, dispatch: "reliable", partitions: 3, create: false, ...entries });
  expect(consumers.mail).toEqual({ topic, schema, subscription: "mail", type: "exclusive", ...entries });
});

test("the intent realtime makes a topic non-reliable", () => {
  const { producer } = defineTopic({ topic, intent: "realtime" });
  expect(producer).toMatchObject({ dispatch: "non-reliable", create: { intent: "realtime" } });
});

test.each([{ intent: "fast" }, { intent: "task_queue", create: { intent: "audit_log" } }])(
  "subscribe rejects %j",
  async (options) => {
    await using danube = connect("http://127.0.0.1:1");
    await expect(danube.subscribe({ topic, subscription: "s", ...(options as object) })).rejects.toThrow(
      '"intent" must',
    );
  },
);

test.each<[object, string]>([
  [{ topic: "new orders" }, "topic"],
  [{ schema: {} }, '"schema"'],
  [{ partitions: 0 }, '"partitions"'],
  [{ dispatch: "durable" }, '"dispatch"'],
  [{ intent: "fast" }, '"intent"'],
  [{ intent: "task_queue", dispatch: "non-reliable" }, '"dispatch" conflicts with intent'],
  [{ create: { intent: "realtime" } }, '"create"'],
  [{ subscriptions: "billing" }, '"subscriptions" must be an array'],
  [{ subscriptions: ["billing"] }, 'write { name: "billing" }'],
  [{ subscriptions: [null] }, '"subscriptions[0]"'],
  [{ subscriptions: [{ name: "a" }, { name: "a" }] }, '"subscriptions'],
  [{ subscriptions: [{ name: "a", type: "single" }] }, '"subscriptions[0].type"'],
  [{ subscriptions: [{ name: "a", deadLetter: topic }] }, '"subscriptions[0].deadLetter" must be different'],
  [{ subscriptions: [{ name: "a", deadLetter: "dead orders" }] }, "dead orders"],
  [{ subscriptions: [{ name: "a", deadLetter() {} }] }, "pass a function to subscribe()"],
])("rejects %j", (options, message) => {
  const define = () => defineTopic({ topic, ...options });
  expect(define).toThrow(TypeError);
  expect(define).toThrow(message);
});

test.each([
  { dispatch: "non-reliable", subscriptions: [] },
  { intent: "realtime", subscriptions: [] },
  { dispatch: "reliable", subscriptions: ["mail"] },
])("subscribe rejects create: %j", async (create) => {
  await using danube = connect("http://127.0.0.1:1");
  await expect(danube.subscribe({ topic, subscription: "s", create: create as never })).rejects.toThrow(
    '"create.subscriptions',
  );
});

test('passes "from" to the producer and to every consumer that may create the subscription', () => {
  const subscriptions = [{ name: "billing" }, { name: "analytics", from: "beginning" }] as const;
  const { producer, consumers } = defineTopic({ topic: "orders", subscriptions });
  expect([producer.subscriptions, consumers.billing.create?.subscriptions]).toEqual([subscriptions, subscriptions]);
  expect([consumers.billing.from, consumers.analytics.from]).toEqual([undefined, "beginning"]);
  expect(() => defineTopic({ topic: "orders", dispatch: "non-reliable", subscriptions })).toThrow(
    '"subscriptions[1].from" requires reliable dispatch',
  );
});

describe("a consumer's own entry", () => {
  const resolve = (options: SubscribeOptions) => resolveSubscribeOptions(options, { createTimeoutMs: 1 });
  const ledger = { name: "ledger", type: "key-shared", from: "beginning" } as const;
  const subscriptions = [{ name: "billing" }, ledger] as const;
  const create = { dispatch: "reliable", subscriptions } as const;
  const defined = defineTopic({ topic, subscriptions }).consumers;
  const deployed = defineTopic({ topic, subscriptions, create: false }).consumers;

  function viaNest({ topic, ...danube }: SubscribeOptions): SubscribeOptions {
    const handler = Object.assign(async () => {}, { extras: { danube } });
    return { ...(mergeHandlerOptions("orders", handler) as SubscribeOptions), topic };
  }

  describe.each<[string, (name: "billing" | "ledger") => SubscribeOptions]>([
    ["a definition", (name) => defined[name]],
    ["a definition with create: false", (name) => deployed[name]],
    ["a definition whose create is removed", (name) => ({ ...defined[name], create: undefined })],
    ["a definition with a short topic name", (name) => ({ ...deployed[name], topic: "orders" })],
    ["a definition in a NestJS handler", (name) => viaNest(deployed[name])],
    ["create.subscriptions", (subscription) => ({ topic, subscription, create })],
  ])("in %s", (_, optionsOf) => {
    test.each<["billing" | "ledger", Partial<SubscribeOptions>, RegExp]>([
      ["billing", { type: "failover" }, /^"type" must match .* expected "shared", received "failover"; set it in/],
      ["ledger", { type: "shared" }, /^"type" must match the entry "ledger" .* expected "key-shared"/],
      ["billing", { from: "beginning" }, /^"from" must match .* expected "next", received "beginning"; set it in/],
      ["ledger", { from: "next" }, /^"from" must match .* expected "beginning"/],
      ["billing", { from: new Date(0) }, /^"from" must match .* seek the subscription$/],
      ["billing", { from: 0 }, /^"from" must match .* seek the subscription$/],
    ])("%s rejects %j", (name, override, message) => {
      const subscribe = () => resolve({ ...optionsOf(name), ...override });
      expect(subscribe).toThrow(TypeError);
      expect(subscribe).toThrow(message);
    });

    test("supplies the defaults, and accepts the same values", () => {
      const expected = { type: "key-shared", from: "beginning", isTypeStated: true };
      expect(resolve({ ...optionsOf("ledger"), type: undefined, from: undefined })).toMatchObject(expected);
      expect(resolve(optionsOf("billing"))).toMatchObject({ type: "shared", from: "next", isTypeStated: false });
      expect(resolve({ ...optionsOf("billing"), type: "shared", from: "next" }).isTypeStated).toBe(true);
    });
  });

  test.each([{ topic: "/default/refunds" }, { subscription: "audit" }])("does not apply to %j", (other) => {
    expect(resolve({ ...deployed.billing, ...other, type: "failover" }).type).toBe("failover");
  });

  test("applies to a non-reliable topic", () => {
    const { consumers } = defineTopic({ topic, dispatch: "non-reliable", subscriptions: [{ name: "live" }] });
    expect(() => resolve({ ...consumers.live, type: "exclusive" })).toThrow('"type" must match');
  });
});
