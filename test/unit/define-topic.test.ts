import { expect, test } from "vitest";
import { connect, defineTopic, text } from "../../src/entries/main.ts";

const topic = "/default/orders";
const schema = text("orders-value");
const subscriptions = [
  { name: "billing", deadLetter: "/default/dead-orders" },
  { name: "mail", type: "exclusive" },
] as const;

test("gives producers and consumers the same settings", () => {
  const create = {
    dispatch: "reliable",
    partitions: 3,
    subscriptions: [{ name: "billing" }, { name: "mail", type: "exclusive" }],
  };
  expect(defineTopic({ topic, schema, partitions: 3, subscriptions })).toEqual({
    producer: { topic, schema, ...create },
    consumers: {
      billing: { topic, schema, subscription: "billing", deadLetter: "/default/dead-orders", create },
      mail: { topic, schema, subscription: "mail", type: "exclusive", create },
    },
  });
});

test("with create: false, nothing creates the topic or lists its subscriptions", () => {
  const { producer, consumers } = defineTopic({ topic, schema, partitions: 3, subscriptions, create: false });
  expect(producer).toEqual({ topic, schema, dispatch: "reliable", partitions: 3, create: false });
  expect(consumers.mail).toEqual({ topic, schema, subscription: "mail", type: "exclusive" });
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
