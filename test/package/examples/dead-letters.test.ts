import { connect, json } from "@danube-messaging/client";
import { avro } from "@danube-messaging/client/avro";
import { expect, onTestFinished, test } from "vitest";
import { numberedTexts } from "../../support/collect.ts";
import { codeWith } from "../../support/doc-blocks.ts";
import { evaluating, startProgram } from "../../support/example-project.ts";
import { createFixture } from "../../support/fixture.ts";
import { startBrokers } from "./brokers.ts";

// Follows "Dead letters" in docs/consuming.md. If DANUBE_TEST_URL is set, the topics must not exist on those brokers yet.

const topic = "/default/orders";
const deadLetter = "/default/dead-orders";
const look = evaluating(codeWith("docs/consuming.md", "deadLetter?.reason"));
const replay = ["examples/consumer/dead-letters.ts", deadLetter];
const polling = { timeout: 20_000 };

async function run(args: string[], urls: readonly string[], exitCode = 0): Promise<string[]> {
  const program = startProgram(args, { DANUBE_URL: urls.join() });
  expect(await program.ended, program.output).toEqual([exitCode, null]);
  return program.output.trimEnd().split("\n");
}

test("failed orders are printed, replayed twice, and handled once by each of two subscriptions", async () => {
  const { urls, close } = await startBrokers();
  onTestFinished(close);
  await using danube = connect({ brokers: [...urls], onEvent() {} });
  await danube.createProducer({ topic: deadLetter, subscriptions: [{ name: "dead-letters" }, { name: "log" }] });
  const subscriptions = [{ name: "billing" }, { name: "mail" }];
  const { send } = await danube.createProducer({ topic, partitions: 3, subscriptions });

  const orders = numberedTexts(20);
  let failing = orders;
  const billed: string[] = [];
  const billing = await danube.subscribe({ topic, subscription: "billing", deadLetter });
  void billing.run(({ text }) => (failing.includes(text()) ? Promise.reject("declined") : billed.push(text())), {
    retries: 0,
  });
  const mailedIds = new Set<string>();
  const mail = await danube.subscribe({ topic, subscription: "mail" });
  void mail.run(({ id }) => mailedIds.add(id));
  const counts = () => ({
    letters: billing.status().deadLettered,
    billed: billed.length,
    mailDeliveries: mail.status().handled + mail.status().duplicates,
    mailed: mailedIds.size,
  });

  await Promise.all(orders.map((order) => send(order)));
  await expect.poll(counts, polling).toEqual({ letters: 20, billed: 0, mailDeliveries: 20, mailed: 20 });
  expect((await run(look, urls)).sort()).toEqual(orders.map((order) => `${order} ${topic} declined`).sort());

  failing = orders.slice(0, 2);
  expect((await run(replay, urls)).at(-1)).toBe("20 replayed");
  expect(counts()).toEqual({ letters: 22, billed: 18, mailDeliveries: 40, mailed: 20 });

  failing = [];
  expect((await run(replay, urls)).at(-1)).toBe("2 replayed");
  expect(counts()).toEqual({ letters: 22, billed: 20, mailDeliveries: 42, mailed: 20 });
  expect(billed.sort()).toEqual(orders.toSorted());
});

test("the replay keeps a letter until its topic exists again", async () => {
  const { broker, danube } = await createFixture();
  const { send } = await danube.createProducer({ topic: deadLetter, subscriptions: [{ name: "dead-letters" }] });
  await send("order", { attributes: { "x-original-topic": topic, "x-original-subscription": "billing" } });
  expect((await run(replay, broker.urls, 1)).join()).toContain("TOPIC_NOT_FOUND");

  await danube.createProducer({ topic, subscriptions: [{ name: "billing" }] });
  startProgram(replay, { DANUBE_URL: broker.urls.join() });
  await broker.acknowledged(deadLetter, "dead-letters", polling.timeout);
  expect(broker.messages(topic).map(({ text }) => text)).toEqual(["order"]);
});

test("a letter that arrives behind a kept one is replayed only once", async () => {
  const { broker, danube } = await createFixture();
  const { send } = await danube.createProducer({ topic, subscriptions: [{ name: "billing" }] });
  const billing = await danube.subscribe({ topic, subscription: "billing", deadLetter });
  const fail = () => billing.run(() => Promise.reject("declined"), { limit: 1, retries: 0 });
  await send("old").then(fail);
  const firstRun = run(replay, broker.urls);
  await fail();
  await send("new").then(fail);
  await firstRun;

  startProgram(replay, { DANUBE_URL: broker.urls.join() });
  await broker.acknowledged(deadLetter, "dead-letters", polling.timeout);
  expect(broker.messages(topic).filter(({ text }) => text === "new")).toHaveLength(2);
});

/** Starts services that reject every message, and waits for their letters of one order. */
async function rejectedBy(subscriptions: string[]) {
  const { broker, danube } = await createFixture();
  for (const subscription of subscriptions) {
    const service = await danube.subscribe({ topic, subscription, deadLetter, create: { dispatch: "reliable" } });
    void service.run(() => Promise.reject("declined"), { retries: 0 });
  }
  await broker.publish(topic, "order");
  await expect.poll(() => broker.messages(deadLetter), polling).toHaveLength(subscriptions.length);
  return broker;
}

test("a message that two subscriptions have rejected is replayed once for each", async () => {
  const broker = await rejectedBy(["billing", "mail"]);
  expect((await run(replay, broker.urls)).at(-1)).toBe("2 replayed");
  expect(broker.messages(topic)).toHaveLength(3);
});

/** The response for a version that the official CLI has deleted permanently. */
const removedVersion = { rpc: "GetSchema", code: 5, message: "version 1 of subject 'orders-value' not found" } as const;

test("a letter whose schema version has been removed is replayed without it", async () => {
  const { broker, danube } = await createFixture();
  const schema = json("orders-value");
  const service = await danube.subscribe({
    topic,
    subscription: "billing",
    deadLetter,
    create: { dispatch: "reliable" },
  });
  await (await danube.createProducer({ topic, schema })).send("order");
  await service.run(() => Promise.reject("declined"), { retries: 0, limit: 1 });
  await service.close();
  await danube.schemas.register("orders-value", { type: "json_schema", definition: { title: "next" } });
  broker.fault(removedVersion);
  expect(await run(replay, broker.urls)).toEqual([
    expect.stringContaining("without a schema version"),
    expect.anything(),
    "1 replayed",
  ]);
  expect(broker.messages(topic)).toHaveLength(2);
});

test("an Avro letter whose schema version has been removed is kept", async () => {
  const { broker, danube } = await createFixture();
  const record = (...names: string[]) => ({
    type: "record",
    name: "Order",
    fields: names.map((name) => ({ name, type: "int" })),
  });
  const schema = avro("orders-value", { encoding: "datum", schema: record("quantity", "price") });
  const { send } = await danube.createProducer({ topic, schema, subscriptions: [{ name: "billing" }] });
  await send({ quantity: 1, price: 500 });
  const service = await danube.subscribe({ topic, subscription: "billing", deadLetter });
  await service.run(() => Promise.reject("declined"), { retries: 0, limit: 1 });
  await service.close();
  await danube.schemas.register("orders-value", { type: "avro", definition: record("price", "quantity") });
  for (let i = 0; i < 2; i++) {
    broker.fault(removedVersion);
    expect((await run(replay, broker.urls, 1)).join()).toContain("version 1 of orders-value has been deleted");
  }
  expect(broker.messages(topic)).toHaveLength(1);
});

test("overlapping runs replay a failing message at most once each", async () => {
  const broker = await rejectedBy(["billing"]);
  await Promise.all([run(replay, broker.urls), run(replay, broker.urls)]);
  expect(broker.messages(topic).length).toBeOneOf([2, 3]);
});

test("letters with the same ID are all replayed if anything else differs", async () => {
  const { broker, danube } = await createFixture();
  const otherTopic = "/default/refunds";
  const subscriptions = [{ name: "billing" }, { name: "mail" }];
  await Promise.all([topic, otherTopic].map((name) => danube.createProducer({ topic: name, subscriptions })));
  const { send } = await danube.createProducer({ topic: deadLetter, subscriptions: [{ name: "dead-letters" }] });
  const letter = ({ from = topic, id = "o-1", subscription = "billing" } = {}) => ({
    "x-original-topic": from,
    "x-original-topic-offset": "0",
    "x-original-subscription": subscription,
    "x-danube-js-original-id": `0 ${from} ${id}`,
  });
  await send("order", { attributes: letter() });
  await send("corrected", { attributes: letter() });
  await send("order", { attributes: letter(), key: "customer-7" });
  await send("order", { attributes: { ...letter(), region: "eu" } });
  await send("order", { attributes: letter({ from: otherTopic }) });
  await send("order", { attributes: letter({ id: "o-2" }) });
  await send("order", { attributes: letter({ subscription: "mail" }) });
  await send("order", { attributes: letter() });

  expect((await run(replay, broker.urls)).at(-1)).toBe("7 replayed");
  expect([topic, otherTopic].map((name) => broker.messages(name).length)).toEqual([6, 1]);
});

test("the replay fails for a wrong topic, and for a non-reliable one without --consumers-running", async () => {
  const { broker, danube } = await createFixture();
  const create = { dispatch: "non-reliable" } as const;
  const billing = await danube.subscribe({ topic, subscription: "billing", deadLetter, create });
  await broker.publish(topic, "order");
  await billing.run(() => Promise.reject("declined"), { retries: 0, limit: 1 });
  expect((await run([...replay.slice(0, 1), topic], broker.urls, 1)).join()).toContain("TOPIC_CONFLICT");
  expect((await run(replay, broker.urls, 1)).join()).toContain("DISPATCH_MISMATCH");
  expect(await run([...replay, "--consumers-running"], broker.urls)).toEqual([
    "billing: order (declined)",
    "1 replayed",
  ]);
});
