import { AsyncLocalStorage } from "node:async_hooks";
import { PassThrough, Readable, Writable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { connect, type Message, type Subscription } from "@danube-messaging/client";
import { type BrokerOptions, startBroker } from "@danube-messaging/client/testing";
import { describe, expect, onTestFinished, test } from "vitest";

// Consumers that fail, stop and close, using each runtime's streams, timers and async context.

const topic = "/default/rows";
const numberedTexts = (count: number) => Array.from({ length: count }, (_, i) => String(i));

async function setUp(count: number, options?: BrokerOptions) {
  const broker = await startBroker(options);
  const warnings: string[] = [];
  const danube = connect({
    brokers: broker.urls,
    onEvent: (event) => event.type === "warning" && warnings.push(event.code),
  });
  onTestFinished(() => danube.close({ timeoutMs: 0 }).then(broker.close));
  await broker.createTopic(topic);
  const rows = await danube.subscribe({ topic, subscription: "s" });
  for (const text of numberedTexts(count)) {
    await broker.publish(topic, text);
  }
  return { broker, danube, rows, warnings };
}

type Write = (message: Message) => Promise<void>;
const writable = (write: Write) =>
  new Writable({ objectMode: true, write: (message, _, done) => void write(message).then(() => done(), done) });
const passThrough = () => new PassThrough({ objectMode: true });

describe.each<[string, (stream: ReadableStream<Message>, write: Write) => Promise<unknown>]>([
  ["pipeline", (stream, write) => pipeline(stream, writable(write))],
  ["pipeline with transforms", (stream, write) => pipeline(stream, passThrough(), passThrough(), writable(write))],
  ["pipeTo", (stream, write) => stream.pipeTo(new WritableStream({ write }))],
  ["pipeTo with a buffer", (stream, write) => stream.pipeTo(new WritableStream({ write }, { highWaterMark: 50 }))],
  [
    "pipeThrough",
    (stream, write) =>
      stream
        .pipeThrough(new TransformStream())
        .pipeThrough(new TransformStream())
        .pipeTo(new WritableStream({ write })),
  ],
])("readable() in %s", (_, pipe) => {
  test("redelivers a message that the destination stream failed to write", async () => {
    const { rows, warnings, broker } = await setUp(30);
    const written: string[] = [];
    const failing = async ({ text }: Message) => {
      await sleep(20);
      return written.length === 3 ? Promise.reject(new Error("disk full")) : void written.push(text());
    };
    await expect(pipe(rows.readable(), failing)).rejects.toThrow("disk full");
    expect(rows.status().handled).toBe(3);
    await pipe(rows.readable({ limit: 27 }), async ({ text }) => void written.push(text()));
    expect([written, warnings]).toEqual([numberedTexts(30), []]);
    await broker.acknowledged(topic, "s");
  });

  test("ends the stream on stop()", async () => {
    const { rows } = await setUp(5);
    await pipe(rows.readable(), async () => rows.stop());
    expect(rows.status().handled).toBe(1);
  });

  test("fails the stream with CLOSED if the subscription is closed", async () => {
    const { rows } = await setUp(0);
    await rows.close();
    await expect(pipe(rows.readable(), async () => {})).rejects.toMatchObject({ code: "CLOSED" });
  });
});

test.each<[string, (rows: Subscription) => AsyncIterable<Message>]>([
  ["a subscription", (rows) => rows],
  ["messages()", (rows) => rows.messages()],
  ["Readable.from", (rows) => Readable.from(rows)],
])("fails before it acknowledges when %s is the source of a pipeline", async (_, source) => {
  const { rows } = await setUp(1);
  const piped = pipeline(
    source(rows),
    writable(async () => rows.stop()),
  );
  await expect(piped).rejects.toThrow("before the previous ones are written");
  expect(rows.status().handled).toBe(0);
});

describe.each<[string, (rows: Subscription, handle: Write) => Promise<unknown>]>([
  ["run()", (rows, handle) => rows.run(handle)],
  [
    "a loop",
    async (rows, handle) => {
      for await (const message of rows) {
        await handle(message);
      }
    },
  ],
])("close() in %s", (_, read) => {
  test("waits for a running handler that calls close() from a timer", async () => {
    const { rows, danube, broker } = await setUp(1);
    const steps: string[] = [];
    await read(rows, async () => {
      setTimeout(() => danube.close().then(() => steps.push("closed")), 10);
      await sleep(400);
      steps.push("handled");
    });
    await expect.poll(() => steps).toEqual(["handled", "closed"]);
    await broker.acknowledged(topic, "s");
  });

  test.each([0, 10])("does not deadlock when a handler awaits close() after %d ms", async (ms) => {
    const { rows } = await setUp(1);
    // Longer than the test may take.
    const close = () => rows.close({ timeoutMs: 600_000 });
    await read(rows, () => (ms > 0 ? sleep(ms).then(close) : close()));
    await expect(rows.run(() => {})).rejects.toMatchObject({ code: "CLOSED" });
  });
});

test("runs each handler in the async context of the run() call", async () => {
  const { rows } = await setUp(3);
  const storage = new AsyncLocalStorage<string>();
  const found: unknown[] = [];
  const handler = ({ text }: Message, context: object) => {
    found.push([storage.getStore(), "signal" in { ...context }]);
    storage.enterWith(text());
  };
  await storage.run("outside", () => rows.run(handler, { limit: 3 }));
  expect(found).toEqual(Array(3).fill(["outside", true]));
});

test("a stopped shared consumer does not block other consumers", async () => {
  const { rows, danube, broker } = await setUp(30);
  const other = await danube.subscribe({ topic, subscription: "s" });
  await rows.run(rows.stop as () => void);
  expect(await other.run(() => {}, { limit: 29 })).toMatchObject({ handled: 29 });
  await other.close();
  await broker.publish(topic, "later");
  const seen: string[] = [];
  await rows.run(({ text }) => seen.push(text()), { limit: 1 });
  expect(seen).toEqual(["later"]);
});
