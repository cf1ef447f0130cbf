import { createCipheriv } from "node:crypto";
import { once } from "node:events";
import { createServer, get, type IncomingMessage, type ServerResponse } from "node:http";
import { createRequire } from "node:module";
import { type AddressInfo, createConnection, createServer as createTcpServer } from "node:net";
import { join } from "node:path";
import * as streams from "node:stream";
import { Duplex, PassThrough, Readable, Transform, Writable } from "node:stream";
import { text as readText } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { createGzip } from "node:zlib";
import {
  connect,
  type Message,
  type SubscribeOptions,
  type Subscription,
  type Telemetry,
} from "@danube-messaging/client";
import { openTelemetry } from "@danube-messaging/client/otel";
import { startBroker } from "@danube-messaging/client/testing";
import * as api from "@opentelemetry/api";
import { concatMap, from, lastValueFrom } from "rxjs";
import { describe, expect, onTestFinished, test } from "vitest";

// Every way to consume readable() either acknowledges only written messages, or fails.

const topic = "/default/rows";
const count = 8;
const readAheadError = /^TypeError: a stream reads messages of \/default\/rows .* for await loop/;

async function setUp(options?: Pick<SubscribeOptions, "ack">, published = count, telemetry?: Telemetry) {
  const broker = await startBroker();
  const warnings: string[] = [];
  const danube = connect({
    brokers: broker.urls,
    telemetry,
    onEvent: (event) => event.type === "warning" && warnings.push(event.code),
  });
  onTestFinished(() => danube.close({ timeoutMs: 0 }).then(broker.close));
  await broker.createTopic(topic);
  const rows = await danube.subscribe({ topic, subscription: "s", ...options });
  for (let i = 0; i < published; i++) {
    await broker.publish(topic, `the text of row ${i}`);
  }
  return { rows, warnings };
}

type Source = ReadableStream<Message>;
type Write = (chunk: unknown) => Promise<void>;
type Consume = (source: Source, write: Write) => Promise<unknown>;

// Node's types describe neither `compose` nor the global `ReadableStream`.
const { compose } = streams as unknown as { compose(...stages: unknown[]): Duplex };
const fromWeb = (source: Source) => Readable.fromWeb(source as never, { objectMode: true });
const { from: webFrom } = ReadableStream as unknown as { from(values: AsyncIterable<Message>): Source };

const writable = (write: Write, highWaterMark = 16) =>
  new Writable({
    objectMode: true,
    highWaterMark,
    write: (chunk, _, done) => void write(chunk).then(() => done(), done),
  });
const webWritable = (write: Write) => new WritableStream({ write }, { highWaterMark: 50 });
const passThrough = (highWaterMark = 16) => new PassThrough({ objectMode: true, highWaterMark });
const toText = () => new Transform({ writableObjectMode: true, transform: (row, _, done) => done(null, row.text()) });
const slow = () => new Transform({ objectMode: true, transform: (row, _, done) => setTimeout(done, 2, null, row) });
const withFooter = () =>
  new Transform({ objectMode: true, transform: (row, _, done) => done(null, row), flush: (done) => done(null, "end") });

function batching(): Transform {
  const rows: unknown[] = [];
  return new Transform({
    objectMode: true,
    transform: (row, _, done) => done(null, rows.push(row) === 3 ? rows.splice(0) : undefined),
    flush: (done) => done(null, rows),
  });
}

function webBatching(): TransformStream {
  const rows: unknown[] = [];
  return new TransformStream({
    transform: (row, output) => void (rows.push(row) === 3 && output.enqueue(rows.splice(0))),
    flush: (output) => output.enqueue(rows),
  });
}

async function* generator<T>(rows: AsyncIterable<T>): AsyncGenerator<T> {
  for await (const row of rows) {
    yield row;
  }
}

async function* lateGenerator<T>(rows: AsyncIterable<T>): AsyncGenerator<T> {
  await sleep(1);
  yield* generator(rows);
}

const loop = (write: Write) => async (rows: AsyncIterable<unknown>) => {
  for await (const row of rows) {
    await write(row);
  }
};

async function readAll(source: Source, write: Write): Promise<void> {
  const reader = source.getReader();
  for (let result = await reader.read(); !result.done; result = await reader.read()) {
    await write(result.value);
  }
}

const safe: Record<string, Consume> = {
  "for await": (source, write) => loop(write)(source),
  "for await over values()": (source, write) => loop(write)(source.values()),
  "for await over a generator": (source, write) => loop(write)(generator(source)),
  "for await after pipeThrough": (source, write) => loop(write)(source.pipeThrough(new TransformStream())),
  "for await inside an RxJS operator": (source, write) => lastValueFrom(from([source]).pipe(concatMap(loop(write)))),
  "for await in a function named pull": async function pull(source, write) {
    for await (const row of source) {
      await write(row);
    }
  },
  pipeTo: (source, write) => source.pipeTo(webWritable(write)),
  "pipeTo with Writable.toWeb": (source, write) => source.pipeTo(Writable.toWeb(writable(write, 1))),
  pipeThrough: (source, write) =>
    source.pipeThrough(new TransformStream()).pipeThrough(new TransformStream()).pipeTo(webWritable(write)),
  "pipeThrough with buffers": (source, write) =>
    source.pipeThrough(new TransformStream({}, { highWaterMark: 9 }, { highWaterMark: 9 })).pipeTo(webWritable(write)),
  pipeline: (source, write) => pipeline(source, writable(write)),
  "pipeline after pipeThrough": (source, write) => pipeline(source.pipeThrough(new TransformStream()), writable(write)),
  "pipeline with transforms": (source, write) => pipeline(source, passThrough(), slow(), toText(), writable(write)),
  "pipeline with small buffers": (source, write) =>
    pipeline(source, passThrough(1), passThrough(1), writable(write, 1)),
  "pipeline with a transform that adds a footer": (source, write) => pipeline(source, withFooter(), writable(write)),
  "pipeline with Writable.fromWeb": (source, write) =>
    pipeline(source, Writable.fromWeb(webWritable(write), { objectMode: true })),
  "pipeline that ends in an async function": (source, write) => pipeline(source, loop(write)),
  "pipeline that ends in a transform without output": (source, write) =>
    pipeline(
      source,
      new Transform({ objectMode: true, transform: (row, _, done) => write(row).then(() => done(), done) }),
    ),
};

const unsafe: Record<string, Consume> = {
  getReader: readAll,
  "getReader after pipeThrough": (source, write) => readAll(source.pipeThrough(new TransformStream()), write),
  tee: (source, write) =>
    Promise.all(source.tee().map((branch, i) => branch.pipeTo(webWritable(i ? async () => {} : write)))),
  "pipeThrough with a batching transform": (source, write) =>
    source.pipeThrough(webBatching()).pipeTo(webWritable(write)),
  "pipeThrough with a second transform that batches": (source, write) =>
    source.pipeThrough(new TransformStream()).pipeThrough(webBatching()).pipeTo(webWritable(write)),
  "pipeThrough with gzip": (source, write) =>
    source
      .pipeThrough(new TransformStream({ transform: (row, output) => output.enqueue(row.bytes) }))
      .pipeThrough(new CompressionStream("gzip"))
      .pipeTo(webWritable(write)),
  "RxJS's concatMap": (source, write) => lastValueFrom(from(source).pipe(concatMap(write))),
  "RxJS around a generator": (source, write) => lastValueFrom(from(generator(source)).pipe(concatMap(write))),
  "a stream's pull": (source, write) => {
    const rows = source.values();
    const stream = new ReadableStream({
      async pull(controller) {
        const { done, value } = await rows.next();
        return done ? controller.close() : controller.enqueue(value);
      },
    });
    return stream.pipeTo(webWritable(write));
  },
  "a loop in a stream's pull": (source, write) =>
    new ReadableStream({
      async pull(controller) {
        for await (const row of source) {
          controller.enqueue(row);
        }
        controller.close();
      },
    }).pipeTo(webWritable(write)),
  "Readable.fromWeb": (source, write) => pipeline(fromWeb(source), writable(write)),
  "Readable.fromWeb with a data listener": (source, write) =>
    once(
      fromWeb(source).on("data", (row) => write(row).catch(() => {})),
      "end",
    ),
  "Readable.from": (source, write) => pipeline(Readable.from(source), writable(write)),
  "Readable.from with map and filter": (source, write) =>
    Readable.from(source)
      .map((row) => row)
      .filter(() => true)
      .forEach(write),
  "Readable.from after pipeThrough": (source, write) =>
    pipeline(Readable.from(source.pipeThrough(new TransformStream())), writable(write)),
  // Bun's implementation leaves no frame in the stack trace.
  ...(!process.versions.bun && {
    "ReadableStream.from": (source, write) => webFrom(source).pipeTo(webWritable(write)),
  }),
  "pipeline with a generator": (source, write) => pipeline(source, generator, writable(write)),
  "pipeline with a generator that awaits first": (source, write) => pipeline(source, lateGenerator, writable(write)),
  "pipeline with a generator and an async function": (source, write) => pipeline(source, generator, loop(write)),
  "pipeline with a transform and a generator": (source, write) =>
    pipeline(source, passThrough(), generator, writable(write)),
  "pipeline with a transform and an async function": (source, write) => pipeline(source, passThrough(), loop(write)),
  "pipeline from a generator": (source, write) => pipeline(generator(source), writable(write)),
  "pipeline from a generator that awaits first": (source, write) => pipeline(lateGenerator(source), writable(write)),
  "pipeline with a batching transform": (source, write) => pipeline(source, passThrough(), batching(), writable(write)),
  "pipeline with gzip": (source, write) => pipeline(source, toText(), createGzip(), writable(write)),
  "pipeline with a cipher": (source, write) =>
    pipeline(source, toText(), createCipheriv("aes-128-cbc", Buffer.alloc(16), Buffer.alloc(16)), writable(write)),
  "pipeline with a web transform": (source, write) =>
    pipeline(source as never, new TransformStream() as never, writable(write)),
  "pipeline with a web destination": (source, write) => pipeline(source as never, webWritable(write) as never),
  // Deno's `compose` throws if the first stage is this stream.
  ...(!process.versions.deno && {
    "compose that ends in a transform": (source, write) => pipeline(compose(source, passThrough()), writable(write)),
    "compose with a generator": (source, write) => pipeline(compose(source, generator), writable(write)),
  }),
  "pipeline with compose": (source, write) => pipeline(source, compose(slow(), slow()), writable(write)),
  "pipeline that ends in compose": (source, write) => pipeline(source, compose(passThrough(), writable(write))),
  "pipeline that ends in Duplex.from": (source, write) => pipeline(source, Duplex.from(loop(write) as never)),
  "pipeline that ends in a transform": (source) => pipeline(source, passThrough()),
  "pipeline that ends in a transform with a data listener": (source, write) =>
    pipeline(
      source,
      passThrough().on("data", (row) => write(row).catch(() => {})),
    ),
  "pipeline that ends in a transform with map": (source, write) => {
    const last = passThrough();
    return Promise.all([pipeline(source, last), last.map((row) => row).forEach(write)]);
  },
};

/** Consumes the topic with a destination whose third write fails. */
async function consumeUntilFailure(consume: Consume, options?: Pick<SubscribeOptions, "ack">) {
  const { rows, warnings } = await setUp(options);
  let started = 0;
  let written = 0;
  const error = await consume(rows.readable({ limit: count }), async () => {
    const fails = ++started > 2;
    await sleep(10);
    if (fails) {
      throw new Error("disk full");
    }
    written++;
  }).catch(String);
  return { rows, warnings, written, error };
}

describe.each(Object.entries(safe))("%s", (_, consume) => {
  test("acknowledges only written messages, and does not warn", async () => {
    const { rows, warnings, written, error } = await consumeUntilFailure(consume);
    expect([error, written, rows.status().handled]).toEqual(["Error: disk full", 2, 2]);
    await consume(rows.readable({ limit: count - 2 }), async () => {});
    expect([rows.status().handled, warnings]).toEqual([count, []]);
  });
});

describe.each(Object.entries(unsafe))("%s", (_, consume) => {
  test("fails before it acknowledges a message, and leaves all of them for the next reader", async () => {
    const { rows, warnings, error } = await consumeUntilFailure(consume);
    expect([error, rows.status().handled, warnings]).toEqual([expect.stringMatching(readAheadError), 0, []]);
    expect(await rows.run(() => {}, { limit: count })).toMatchObject({ handled: count });
  });

  test("is not refused with manual acknowledgement", async () => {
    const { rows, warnings, error } = await consumeUntilFailure(consume, { ack: "manual" });
    expect([rows.status().handled, warnings]).toEqual([0, []]);
    expect(String(error)).not.toMatch(readAheadError);
  });
});

describe.each([false, true])("a minified RxJS (telemetry: %s)", (hasTelemetry) => {
  const require = createRequire(import.meta.url);
  const rxjs = require(join(require.resolve("rxjs/package.json"), "../dist/bundles/rxjs.umd.min.js"));
  const telemetry = hasTelemetry ? openTelemetry(api) : undefined;

  describe.each<[string, (rows: Subscription) => unknown]>([
    ["the subscription", (rows) => rows],
    ["messages()", (rows) => rows.messages()],
    ["batches()", (rows) => rows.batches({ limit: 1 })],
    ["readable()", (rows) => rows.readable()],
    ["readable().values()", (rows) => rows.readable().values()],
  ])("over %s", (_, sourceOf) => {
    test("is refused", async () => {
      const { rows } = await setUp({}, count, telemetry);
      const error = await rxjs.lastValueFrom(rxjs.from(sourceOf(rows))).catch(String);
      expect([error, rows.status().handled]).toEqual([expect.stringMatching(readAheadError), 0]);
    });

    test("works with manual acknowledgement, and frees the subscription when it unsubscribes", async () => {
      const { rows } = await setUp({ ack: "manual" }, count, telemetry);
      const acknowledge = (value: Message | Message[]) => [value].flat()[0]?.ack();
      await rxjs.lastValueFrom(rxjs.from(sourceOf(rows)).pipe(rxjs.take(3), rxjs.tap(acknowledge)));
      await expect.poll(() => rows.run(({ ack }) => ack(), { limit: count - 3 })).toMatchObject({ reason: "limit" });
      expect(rows.status().handled).toBe(count);
    });
  });

  test("uses the iterator of a copy", async () => {
    const { rows } = await setUp({}, 1, telemetry);
    const copy = { ...rows, [Symbol.asyncIterator]: () => generator(Readable.from(["own"])) };
    expect(await rxjs.firstValueFrom(rxjs.from(copy))).toBe("own");
  });

  test("finds the interop method under a polyfilled symbol", async () => {
    const observable = Symbol("observable");
    Object.assign(Symbol, { observable });
    onTestFinished(() => void Reflect.deleteProperty(Symbol, "observable"));
    const { rows } = await setUp({}, 0, telemetry);
    expect([observable in rows, "@@observable" in rows]).toEqual([true, true]);
  });
});

describe.each<[string, Consume]>([
  [
    "Node",
    (source, write) => {
      const triplicate = new Transform({
        objectMode: true,
        highWaterMark: 1,
        transform(row, _, done) {
          this.push(row);
          this.push(row);
          done(null, row);
        },
      });
      return pipeline(source, triplicate, writable(write, 1));
    },
  ],
  [
    "web",
    (source, write) => {
      const transform: TransformerTransformCallback<Message, Message> = (row, output) => {
        for (let i = 0; i < 3; i++) {
          output.enqueue(row);
        }
      };
      return source.pipeThrough(new TransformStream({ transform })).pipeTo(webWritable(write));
    },
  ],
])("a %s transform that emits three chunks per message", (_, consume) => {
  test("does not acknowledge a message whose last chunk is not written", async () => {
    const { rows, warnings, written } = await consumeUntilFailure(consume);
    expect([written, rows.status().handled, warnings]).toEqual([2, 0, []]);
  });
});

test("acknowledges messages that a Node transform filters out, and does not warn", async () => {
  const { rows, warnings } = await setUp();
  const dropAll = new Transform({ objectMode: true, transform: (_row, _, done) => done() });
  await pipeline(
    rows.readable({ limit: count }),
    dropAll,
    withFooter(),
    writable(async () => {}),
  );
  expect([rows.status().handled, warnings]).toEqual([count, []]);
});

test("follows writes to a socket", async () => {
  const { rows, warnings } = await setUp();
  const server = createTcpServer().listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const received = once(server, "connection").then(([socket]) => readText(socket));
  const socket = createConnection((server.address() as AddressInfo).port, "127.0.0.1");
  await pipeline(rows.readable({ limit: count }), toText(), socket);
  expect([(await received).match(/row/g)?.length, rows.status().handled, warnings]).toEqual([count, count, []]);
});

test("follows writes to an HTTP response", async () => {
  const { rows, warnings } = await setUp();
  const server = createServer().listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const request = get({ host: "127.0.0.1", port: (server.address() as AddressInfo).port, agent: false });
  const received = once(request, "response").then(([body]) => readText(body));
  const [, response] = (await once(server, "request")) as [IncomingMessage, ServerResponse];
  await pipeline(rows.readable({ limit: count }), toText(), response);
  expect([(await received).match(/row/g)?.length, rows.status().handled, warnings]).toEqual([count, count, []]);
});

test("aborts a pipeline whose function stage is waiting for a message", async () => {
  const { rows } = await setUp({}, 0);
  const piped = pipeline(
    rows.readable(),
    loop(async () => {}),
    { signal: AbortSignal.timeout(20) },
  );
  await expect(piped).rejects.toMatchObject({ name: "AbortError" });
});

test("does not deadlock when a loop over the stream awaits close()", async () => {
  const { rows } = await setUp({}, 1);
  for await (const _ of rows.readable()) {
    // Longer than the test may take.
    await rows.close({ timeoutMs: 600_000 });
  }
});

test.each(["messages", "batches", "readable"] as const)(
  "a failed pipeline ends Readable.from(%s()) on an idle topic",
  async (method) => {
    const { rows } = await setUp({ ack: "manual" }, 1);
    const failing = writable(() => sleep(20).then(() => Promise.reject(new Error("disk full"))));
    await expect(pipeline(Readable.from(rows[method]()), failing)).rejects.toThrow("disk full");
    await expect.poll(() => rows.run(() => {}, { forMs: 0 })).toMatchObject({ reason: "time" });
  },
);

test("releases the subscription if the signal of pipeTo also fails the pending write", async () => {
  const { rows } = await setUp();
  const controller = new AbortController();
  const { signal } = controller;
  const destination = webWritable(() => {
    setTimeout(() => controller.abort());
    return sleep(60_000, undefined, { signal });
  });
  await expect(rows.readable().pipeTo(destination, { signal })).rejects.toMatchObject({ name: "AbortError" });
  expect(await rows.run(() => {}, { limit: count })).toMatchObject({ handled: count });
});

test("an iterator that returns directly after next() acknowledges the previous message", async () => {
  const { rows } = await setUp({}, 3);
  const iterator = rows.readable().values();
  await iterator.next();
  await Promise.all([iterator.next(), iterator.return?.()]);
  expect(rows.status().handled).toBe(1);
});
