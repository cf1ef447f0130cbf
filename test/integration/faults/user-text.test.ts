// Names and error messages of an application stay text, wherever the client repeats them.

import { expect, test } from "vitest";
import { connectAdmin } from "../../../src/entries/admin.ts";
import { avro } from "../../../src/entries/avro.ts";
import { connect, json } from "../../../src/entries/main.ts";
import { startBroker } from "../../../src/entries/testing.ts";

const topic = "/default/orders";

async function setUp() {
  const broker = await startBroker();
  const warnings = new Map<string, string>();
  const danube = connect({
    brokers: broker.urls,
    onEvent: (event) => event.type === "warning" && warnings.set(event.code, event.message),
  });
  await broker.createTopic(topic, { dispatch: "reliable" });
  const close = () => danube.close({ timeoutMs: 0 }).finally(() => broker.close());
  return { broker, danube, warnings, [Symbol.asyncDispose]: close };
}

test("a warning quotes the name in its command", async () => {
  await using setup = await setUp();
  const subscription = await setup.danube.subscribe({ topic, subscription: "billing #2", temporary: true });
  setup.broker.fault({ rpc: "Unsubscribe", code: 7, message: "no binding grants ManageTopic", times: 100 });
  await subscription.close();
  expect(setup.warnings.get("SUBSCRIPTION_LEFT")).toContain(
    `\`danube-js subscriptions unsubscribe ${topic} 'billing #2'\``,
  );
});

test("a subscription's name keeps its line ending, with a warning", async () => {
  await using setup = await setUp();
  await setup.danube.subscribe({ topic, subscription: "billing eu" });
  expect([...setup.warnings]).toEqual([]);
  const { subscription } = await setup.danube.subscribe({ topic, subscription: "billing\r" });
  expect(subscription).toBe("billing\r");
  expect(setup.warnings.get("SUBSCRIPTION_NAME")).toContain(String.raw`"billing\r" ends with`);
});

test("argument errors show control characters as escapes", async () => {
  await using setup = await setUp();
  const { broker, danube } = setup;
  await using admin = connectAdmin(broker.adminUrl);
  const text = "a\x9b\u202e" as never;
  const { send } = await danube.createProducer({ topic, schema: json("orders-value") });
  const calls = [
    () => connect(`http://${text}`),
    () => connect({ brokers: broker.urls, [text]: 1 }),
    () => danube.createProducer({ topic: text }),
    () => danube.createProducer({ topic, order: text }),
    () => danube.subscribe({ topic, subscription: "billing", type: text }),
    () => send({}, { attributes: { [text]: 1 as never } }),
    () => send({}, { parent: text }),
    () => json("a", { schema: { pattern: `${text}(` }, validate: true }).prepare?.(),
    () => avro("a", { schema: { type: text }, encoding: "datum" }).prepare?.(),
    () => admin.namespaces.create(text),
    () => admin.topics.delete(text),
  ];
  for (const call of calls) {
    await expect(async () => call(), String(call)).rejects.toThrow(/^[^\x9b\u202e]*\\u009b\\u202e[^\x9b\u202e]*$/);
  }
});

test.each([
  ["DEAD_LETTERED", "/default/failed"],
  ["DEAD_LETTER_FAILED", (_: unknown, error: unknown) => Promise.reject(error)],
])("%s truncates a handler's message", async (code, deadLetter) => {
  await using setup = await setUp();
  const orders = await setup.danube.subscribe({ topic, subscription: "billing", deadLetter });
  await setup.broker.publish(topic, "order");
  void orders.run(() => Promise.reject(new Error("x".repeat(1_000_000))), { retries: 0 });
  await expect.poll(() => setup.warnings.get(code)).toMatch(/^.{4000,5000}$/);
});

test("the error of run() truncates a handler's message", async () => {
  await using setup = await setUp();
  const orders = await setup.danube.subscribe({ topic, subscription: "billing" });
  await setup.broker.publish(topic, "order");
  const failing = orders.run(() => Promise.reject(new Error("x".repeat(1_000_000))), { retries: 0 });
  await expect(failing).rejects.toThrow(/^.{4000,5000}$/);
});
