import { deepEqual, equal, ok, rejects } from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { connect, type Handler, isDanubeError, json, type Message } from "@danube-messaging/client";
import { connectAdmin } from "@danube-messaging/client/admin";
import { createTestContext, createTestMessage, startBroker } from "@danube-messaging/client/testing";

const broker = await startBroker({ generation: "0.19" });
const danube = connect({ brokers: broker.urls, onEvent() {} });
const admin = connectAdmin(broker.adminUrl);
const create = { dispatch: "reliable" } as const;

// handlerTimeoutMs aborts the handler's signal, and the attempt fails with TIMEOUT.
{
  const topic = "/default/videos";
  const videos = await danube.subscribe({ topic, subscription: "encoder", create });
  await broker.publish(topic, "clip");
  const errors: unknown[] = [];
  const attempts: number[] = [];
  const encode: Handler<Uint8Array> = async ({ attempt }, { signal }) => {
    attempts.push(attempt);
    if (attempt === 1) {
      await new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)));
    }
  };
  function retries(error: unknown): number {
    errors.push(isDanubeError(error) && error.code);
    return 1;
  }
  const result = await videos.run(encode, { handlerTimeoutMs: 200, retries, limit: 1 });
  deepEqual(result, { handled: 1, failed: 0, reason: "limit" });
  deepEqual(attempts, [1, 2]);
  deepEqual(errors, ["TIMEOUT"]);
  await videos.close();
}

// readable() acknowledges a message after it is written, and redelivers the message if the write fails.
{
  const topic = "/default/lines";
  const lines = await danube.subscribe({ topic, subscription: "archive", create });
  for (const text of ["one", "two", "three"]) {
    await broker.publish(topic, text);
  }
  const written: string[] = [];
  const destination = (failsAt?: string) =>
    new WritableStream<Message>({
      async write({ text }) {
        await sleep(10);
        if (text() === failsAt) {
          throw new Error("disk full");
        }
        written.push(text());
      },
    });
  await rejects(lines.readable().pipeTo(destination("two")), /disk full/);
  await lines.readable({ limit: 2 }).pipeTo(destination());
  deepEqual(written, ["one", "two", "three"]);
  await broker.acknowledged(topic, "archive");
  await lines.close();
}

// A dead letter keeps its key, attributes and schema version, and so does its replay.
{
  const [topic, deadLetterTopic] = ["/default/orders", "/default/failed"];
  const schema = json<{ id: number }>("orders", { schema: { type: "object" } });
  const orders = await danube.subscribe({
    topic,
    subscription: "billing",
    schema,
    create,
    deadLetter: deadLetterTopic,
  });
  const { send } = await danube.createProducer({ topic, schema });
  const { schemaId } = await danube.schemas.latest("orders");
  const definition = { type: "object", properties: { note: { type: "string" } } };
  equal((await danube.schemas.register("orders", { type: "json_schema", definition })).version, 2);
  await send({ id: 1 }, { key: "ada", attributes: { source: "web" }, ttlMs: 60_000 });
  await orders.run(() => Promise.reject(new Error("no database")), { retries: 0, limit: 1 });

  const letters = await danube.subscribe({ topic: deadLetterTopic, subscription: "dead-letters" });
  const read: Message[] = [];
  await letters.run((letter) => read.push(letter), { limit: 1 });
  const origin = read[0]?.deadLetter;
  deepEqual([origin?.topic, origin?.subscription, origin?.attempts], [topic, "billing", 1]);
  deepEqual([origin?.schema?.schemaId, origin?.schema?.version], [schemaId, 1]);
  ok(origin?.reason?.includes("no database"));

  const [result] = await admin.subscriptions.replayDeadLetters(topic, "billing", { deadLetterTopic });
  deepEqual([result?.topic, result?.replayed, result?.next], [topic, 1, 1]);
  const [again] = await admin.subscriptions.replayDeadLetters(topic, "billing", {
    deadLetterTopic,
    from: result?.next,
  });
  equal(again?.replayed, 0);
  const replayed = broker.messages(topic)[1];
  deepEqual([replayed?.schemaId, replayed?.schemaVersion], [schemaId, 1]);
  equal(replayed?.attributes["x-danube-deadline-ms"], undefined);
  const received: unknown[] = [];
  await orders.run(({ payload, key, attributes }) => received.push(payload, key, attributes["source"]), { limit: 1 });
  deepEqual(received, [{ id: 1 }, "ada", "web"]);
  await Promise.all([orders.close(), letters.close()]);
}

// health() reports a handler that exceeds stuckAfterMs.
{
  const topic = "/default/reports";
  const reports = await danube.subscribe({ topic, subscription: "s", create });
  await broker.publish(topic, "report");
  const states: unknown[] = [];
  async function handle(): Promise<void> {
    await sleep(100);
    for (const { ready, live, reasons } of [danube.health(), danube.health({ stuckAfterMs: 20 })]) {
      states.push([ready, live, reasons.length > 0]);
    }
  }
  await reports.run(handle, { limit: 1 });
  deepEqual(states, [
    [true, true, false],
    [false, false, true],
  ]);
  deepEqual(danube.status().stalls ?? [], []);
}

// A handler can be tested without a broker.
{
  const price: Handler<{ items: number }> = async ({ payload, reply, nack }, { checkpoint }) => {
    await checkpoint("priced");
    await reply({ total: 5 * payload.items });
    nack({ delayMs: 5 });
  };
  const message = createTestMessage({ payload: { items: 2 }, key: "ada" });
  const context = createTestContext();
  await price(message, context);
  deepEqual(context.checkpoints, ["priced"]);
  deepEqual([message.replies, message.outcome, message.nackOptions], [[{ total: 10 }], "nack", { delayMs: 5 }]);
}

await danube.close();
const { ready, live } = danube.health();
deepEqual([ready, live], [false, false]);
await admin.close();
await broker.close();
