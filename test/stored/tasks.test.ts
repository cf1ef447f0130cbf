import { describe, expect, test } from "vitest";
import type { Delivery } from "../../src/consumer/delivery.ts";
import { readCrashRecord } from "../../src/consumer/jobs/crash-guard.ts";
import { createFixture, failure, texts } from "../support/fixture.ts";
import { respond, restore, type StoredExchange, type StoredMessage, setTime, stored, take } from "../support/stored.ts";

const create = { dispatch: "reliable" } as const;

test.each(["checkpoints-1", "checkpoints-2"])("reads the JSON, text and binary data in %s", async (file) => {
  const { json, text, bytes } = stored<Record<"json" | "text" | "bytes", StoredMessage>>(`tasks/${file}.json`);
  const { broker, danube } = await createFixture();
  async function checkpointOf(message: StoredMessage) {
    const jobs = await danube.subscribe({ topic: message.topic, subscription: "render", create });
    await restore(broker, message);
    return (await take(jobs, 1))[0]?.checkpoint;
  }
  expect((await checkpointOf(json))?.json()).toEqual({ page: 70, title: "Über" });
  expect((await checkpointOf(text))?.text()).toBe("page ✓");
  expect([...((await checkpointOf(bytes))?.bytes ?? [])]).toEqual([0, 251, 255, 254]);
});

describe("stored checkpoint owners", () => {
  type StoredOwners = Record<"replayed" | "deadLetter", StoredMessage>;
  const { replayed, deadLetter } = stored<StoredOwners>("tasks/checkpoint-owners.json");
  const topic = "/default/documents";

  /** Subscribes as "render", which wrote the checkpoint, and as "index". `checkpoints` reads one message from each. */
  async function subscribed(topic: string) {
    const { broker, danube, admin } = await createFixture();
    await danube.createProducer({ topic, partitions: 2, ...create });
    const render = await danube.subscribe({ topic, subscription: "render" });
    const index = await danube.subscribe({ topic, subscription: "index" });
    async function checkpoints() {
      const messages = [...(await take(render, 1)), ...(await take(index, 1))];
      return messages.map(({ checkpoint }) => checkpoint?.json());
    }
    return { broker, admin, checkpoints };
  }

  test.each([0, 1])("only the owner resumes from a replayed checkpoint on partition %i", async (partition) => {
    const { broker, checkpoints } = await subscribed(topic);
    await restore(broker, { ...replayed, topic: `${topic}-part-${partition}` });
    expect(await checkpoints()).toStrictEqual([{ page: 70 }, undefined]);
  });

  test("a subscription with the owner's name on another topic ignores the checkpoint", async () => {
    const { broker, checkpoints } = await subscribed("/default/other");
    await restore(broker, { ...replayed, topic: "/default/other-part-0" });
    expect(await checkpoints()).toStrictEqual([undefined, undefined]);
  });

  test("the owner does not apply to a checkpoint that has replaced the replayed one", async () => {
    const { broker, checkpoints } = await subscribed(topic);
    const attributes = { ...replayed.attributes, "x-danube-checkpoint-b64": btoa('{"page":3}') };
    await restore(broker, { ...replayed, attributes });
    expect(await checkpoints()).toStrictEqual([{ page: 3 }, { page: 3 }]);
  });

  test("replaying another subscription's dead letter keeps the owner", async () => {
    const { broker, admin, checkpoints } = await subscribed(topic);
    await broker.createTopic(deadLetter.topic);
    await restore(broker, deadLetter);
    await admin.subscriptions.replayDeadLetters(replayed.topic, "index", {
      deadLetterTopic: deadLetter.topic,
      allSubscriptions: true,
    });
    expect(await checkpoints()).toStrictEqual([{ page: 70 }, undefined]);
  });
});

describe.each([
  ["fresh", undefined],
  ["resumed", '{"page":70,"title":"Über"}'],
])("the stored crash record of a %s job", (name, text) => {
  type StoredRecord = Record<"subscription" | "id" | "checkpoint", string>;
  const { subscription, id, checkpoint } = stored<Record<string, StoredRecord>>("tasks/crash-records.json")[
    name
  ] as StoredRecord;
  const attributes = { "x-danube-checkpoint-b64": checkpoint };

  test("counts only for its own message and subscription", () => {
    const read = (id: string, subscription: string) =>
      readCrashRecord({
        id,
        source: { subscription },
        message: { attributes: { ...attributes }, deliveryCount: 2 },
      } as unknown as Delivery);
    expect(read(id, subscription)).toEqual({ crashes: 3, sharedTurns: 0 });
    expect([read(`${id}0`, subscription), read(id, "index")]).toEqual([undefined, undefined]);
  });

  test("is hidden from the application", async () => {
    const { broker, danube } = await createFixture();
    const jobs = await danube.subscribe({ topic: "/default/renders", subscription, create });
    await broker.publish(jobs.topic, name, { attributes });
    expect((await take(jobs, 1)).map(({ checkpoint }) => checkpoint?.text())).toEqual([text]);
  });

  test("is valid JSON for clients that do not know crash records", () => {
    expect(JSON.parse(Buffer.from(checkpoint, "base64").toString())).toEqual(JSON.parse(text ?? "null"));
  });
});

describe("stored task and deadline attributes", () => {
  type StoredTasks = Record<"root" | "child" | "numeric" | "expiring", StoredMessage>;
  const { root, child, numeric, expiring } = stored<StoredTasks>("tasks/attributes.json");
  const { topic } = root;

  test.each([
    ["report", ["numeric", "expiring"]],
    ["42", ["root", "child", "expiring"]],
  ])("canceling task %s drops only its messages", async (task, remaining) => {
    const { broker, danube } = await createFixture();
    await danube.createProducer({ topic, subscriptions: [{ name: "s" }], ...create });
    await restore(broker, root, child, numeric, expiring);
    await danube.cancel({ topics: [topic], task });
    const steps = await danube.subscribe({ topic, subscription: "s" });
    expect(await texts(steps, remaining.length)).toEqual(remaining);
  });

  test("a new child message inherits the task of a stored message", async () => {
    const { broker, danube } = await createFixture();
    const steps = await danube.subscribe({ topic, subscription: "s", create });
    await restore(broker, child);
    const [parent] = await take(steps, 1);
    await (await danube.createProducer({ topic })).send("grandchild", { parent });
    expect(broker.messages(topic)[1]?.attributes).toMatchObject({ "x-danube-root-msg-id": "report" });
  });

  test.each([
    [59, "expiring", 0],
    [63, "next", 1],
  ])("%i s after a message with a time to live of 60 s, the consumer receives %j", async (seconds, text, expired) => {
    const { broker, danube } = await createFixture();
    const steps = await danube.subscribe({ topic, subscription: "s", create });
    await restore(broker, expiring);
    setTime(Number(expiring.publishTime) + 1_000 * seconds);
    await broker.publish(topic, "next");
    expect(await texts(steps, 1)).toEqual([text]);
    expect(steps.status().expired).toBe(expired);
  });
});

describe("stored requests and replies", () => {
  const exchanges = stored<Record<"success" | "failure", StoredExchange>>("tasks/requests.json");
  const { topic } = exchanges.success.request;

  test.each(["success", "failure"] as const)("a service reports %s in the stored reply format", async (outcome) => {
    const { request, reply } = exchanges[outcome];
    const { broker, danube } = await createFixture();
    await broker.createTopic(reply.topic);
    const prices = await danube.subscribe({ topic, subscription: "service", create });
    await restore(broker, request);
    await prices.run(
      async (message) => {
        if (message.json<{ sku: number }>().sku !== 1) {
          return message.nack({ reason: "no such SKU" });
        }
        await message.reply({ price: 3 }, { attributes: { currency: "EUR" } });
      },
      { retries: 0, limit: 1 },
    );
    expect(broker.messages(reply.topic)).toMatchObject([{ text: reply.text, attributes: reply.attributes }]);
  });

  async function sendRequest(exchange: StoredExchange) {
    const { broker, danube } = await createFixture();
    setTime(exchange.request.publishTime);
    await broker.createTopic(topic);
    const { request } = await danube.createRequester({ topic });
    const [reply] = await Promise.all([request(JSON.parse(exchange.request.text)), respond(broker, exchange)]);
    return { reply, sent: broker.messages(topic)[0] };
  }

  test("a requester sends the stored request format, and reads the stored reply from _replies", async () => {
    const { reply, sent } = await sendRequest(exchanges.success);
    const { text, attributes } = exchanges.success.request;
    expect(sent).toMatchObject({ text, attributes: { ...attributes, "x-danube-correlation-id": expect.any(String) } });
    expect([reply.json(), reply.attributes["currency"]]).toEqual([{ price: 3 }, "EUR"]);
  });

  test("a requester reads the stored failure", async () => {
    await expect(sendRequest(exchanges.failure)).rejects.toMatchObject(failure("HANDLER_FAILED", /no such SKU/));
  });
});
