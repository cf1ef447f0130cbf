import * as api from "@opentelemetry/api";
import { of } from "rxjs";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { connect, type Danube, type Handler, json, lazyProducer } from "../../../src/entries/main.ts";
import { openTelemetry } from "../../../src/entries/otel.ts";
import { type EmbeddedBroker, startBroker } from "../../../src/entries/testing.ts";
import { scope } from "../../../src/otel/conventions.ts";
import { withoutGeneratedId } from "../../support/predictable-sends.ts";
import { activeSpan, startSdk } from "./sdk.ts";

const sdk = startSdk();
const telemetry = openTelemetry(api);
let broker: EmbeddedBroker;
let danube: Danube;
let topics = 0;

beforeAll(async () => {
  broker = await startBroker();
  danube = connect({ brokers: broker.urls, telemetry, backoff: () => 10 });
});
afterAll(async () => {
  await danube.close();
  await broker.close();
});

const newTopic = () => `/default/otel-${++topics}-end`;
const port = () => Number(new URL(broker.urls[0] as string).port);
const server = () => ({ "server.address": "127.0.0.1", "server.port": port() });

// A trace context from another client.
const [traceId, spanId] = ["a".repeat(32), "b".repeat(16)];
const foreign = `${traceId}-${spanId}`;
const traceparent = `00-${foreign}-01`;

async function subscribed(...texts: string[]) {
  const topic = newTopic();
  const orders = await danube.subscribe({ topic, subscription: "billing", create: { dispatch: "reliable" } });
  const { send } = await danube.createProducer({ topic });
  for (const text of texts) {
    await send(text);
  }
  return { topic, orders };
}

describe("send", () => {
  test("continues each caller's trace while a lazy producer is created", async () => {
    const topic = newTopic();
    const { send } = lazyProducer(danube, { topic });
    const sendInSpan = () =>
      api.trace.getTracer("test").startActiveSpan("request", async () => {
        const parent = activeSpan();
        await send("order");
        return parent;
      });
    const parents = await Promise.all([sendInSpan(), sendInSpan()]);
    expect(sdk.ended("send", topic).map(({ parent }) => parent)).toEqual(parents);
  });

  test("traces the lazy producer of a client that the application has wrapped", async () => {
    const topic = newTopic();
    await using wrapped = openTelemetry(api).instrument(connect(broker.urls));
    const { send } = lazyProducer(wrapped, { topic });
    await send("first");
    await send("second");
    expect(sdk.ended("send", topic)).toHaveLength(2);
  });

  test("creates a send span as a child of the active span", async () => {
    const topic = newTopic();
    const { send } = await danube.createProducer({ topic, name: "web", partitions: 1 });
    let outerSpan: string | undefined;
    await api.trace.getTracer("test").startActiveSpan("a request", async (span) => {
      outerSpan = activeSpan();
      await send("abc", { attributes: { own: "1", tracestate: "mine=1" } });
      span.end();
    });
    const [span, ...others] = sdk.ended("send", topic);
    expect(others).toEqual([]);
    expect(span).toMatchObject({ kind: "PRODUCER", parent: outerSpan, links: [], status: { code: 0 } });
    expect(span?.attributes).toEqual({
      "messaging.system": "danube",
      "messaging.operation.name": "send",
      "messaging.operation.type": "send",
      "messaging.destination.name": topic,
      "messaging.destination.partition.id": "0",
      "messaging.client.id": "web",
      "messaging.message.id": expect.stringMatching(/^[0-9a-f]{16}-1$/),
      "messaging.message.body.size": 3,
      "messaging.danube.message.outcome": "acknowledged",
      ...server(),
    });
    const attributes = { own: "1", traceparent: `00-${span?.own}-01`, tracestate: "mine=1" };
    expect(withoutGeneratedId(broker.messages(`${topic}-part-0`)[0]?.attributes)).toEqual(attributes);
  });

  test("links to a user-supplied trace context instead of replacing it", async () => {
    const topic = newTopic();
    await (await danube.createProducer({ topic })).send("a", { attributes: { traceparent } });
    expect(withoutGeneratedId(broker.messages(topic)[0]?.attributes)).toEqual({ traceparent });
    expect(sdk.ended("send", topic)).toMatchObject([{ kind: "CLIENT", links: [foreign] }]);
  });

  test("records a single span for a retried send", async () => {
    const topic = newTopic();
    const { send } = await danube.createProducer({ topic });
    broker.fault({ rpc: "SendMessage", code: 14 });
    await send("a");
    expect(sdk.ended("send", topic)).toMatchObject([{ attributes: { "messaging.danube.message.resend_count": 1 } }]);
  });

  test("records the error code and outcome of a failed send", async () => {
    const topic = newTopic();
    const producer = await danube.createProducer({ topic });
    await expect(producer.send("x".repeat(5_000_000))).rejects.toMatchObject({ code: "MESSAGE_TOO_LARGE" });
    const attributes = { "error.type": "MESSAGE_TOO_LARGE", "messaging.danube.message.outcome": "not-sent" };
    expect(sdk.ended("send", topic)).toMatchObject([{ status: { code: 2 }, attributes }]);
    await expect(producer.send("a", { attributes: "no" as never })).rejects.toThrow(TypeError);
    await expect(producer.send("a", { attributes: [] as never })).rejects.toThrow(TypeError);
    await expect(producer.send("a", null as never)).rejects.toThrow(TypeError);
    expect(sdk.ended("send", topic)).toHaveLength(1);
    await expect(producer.send("a", "key" as never)).rejects.toThrow(TypeError);
    expect(sdk.ended("send", topic)).toHaveLength(2);
  });

  test("records a send span for a message written through writable()", async () => {
    const topic = newTopic();
    const { send, flush, writable } = await danube.createProducer({ topic });
    const writer = writable().getWriter();
    await writer.write("a");
    await writer.close();
    expect(sdk.ended("send", topic)).toHaveLength(1);
    const order: string[] = [];
    const sent = send("b").then(() => order.push("sent"));
    await Promise.all([sent, flush().then(() => order.push("flushed"))]);
    expect(order).toEqual(["sent", "flushed"]);
  });
});

describe("process and ack", () => {
  test("runs the handler in a process span that continues the producer's trace", async () => {
    const { topic, orders } = await subscribed("abc");
    const innerSpans: unknown[] = [];
    await orders.run(({ id }) => innerSpans.push(activeSpan(), id), { limit: 1 });
    await orders.flush();
    const [[sent], [processed], [settled]] = [
      sdk.ended("send", topic),
      sdk.ended("process", topic),
      sdk.ended("ack", topic),
    ];
    expect(processed).toMatchObject({ kind: "CONSUMER", parent: sent?.own, links: [sent?.own] });
    expect(processed?.attributes).toEqual({
      "messaging.system": "danube",
      "messaging.operation.name": "process",
      "messaging.operation.type": "process",
      "messaging.destination.name": topic,
      "messaging.destination.subscription.name": "billing",
      "messaging.client.id": orders.name,
      "messaging.message.id": innerSpans[1],
      "messaging.message.body.size": 3,
      ...server(),
    });
    expect(innerSpans[0]).toBe(processed?.own);
    expect(settled).toMatchObject({ kind: "CLIENT", parent: processed?.own, attributes: server() });
  });

  test("continues another client's trace only if the traceparent attribute is valid", async () => {
    const { topic, orders } = await subscribed();
    await using other = connect(broker.urls[0] as string);
    const { send } = await other.createProducer({ topic });
    await send("a", { attributes: { traceparent } });
    await send("b", { attributes: { traceparent: "nonsense" } });
    await orders.run(() => {}, { limit: 2 });
    expect(sdk.ended("process", topic)).toMatchObject([
      { parent: foreign, links: [foreign] },
      { parent: undefined, links: [] },
    ]);
  });

  test("makes the process span a child of the active span", async () => {
    const { topic, orders } = await subscribed("a", "b");
    let outerSpan: string | undefined;
    await api.trace.getTracer("test").startActiveSpan("a job", async (span) => {
      outerSpan = activeSpan();
      for await (const _ of orders.messages({ limit: 2 })) {
        // Nothing to do.
      }
      expect(activeSpan()).toBe(outerSpan);
      span.end();
    });
    const links = sdk.ended("send", topic).map(({ own }) => ({ parent: outerSpan, links: [own] }));
    expect(sdk.ended("process", topic)).toMatchObject(links);
  });

  test("records one span for each handler attempt", async () => {
    const { topic, orders } = await subscribed("a");
    const handler = async ({ attempt }: { attempt: number }) => {
      if (attempt === 1) {
        throw new RangeError("no");
      }
    };
    expect(await orders.run(handler, { limit: 1 })).toMatchObject({ handled: 1, failed: 0 });
    expect(sdk.ended("process", topic)).toMatchObject([
      { status: { code: 2 }, attributes: { "error.type": "RangeError" } },
      { status: { code: 0 } },
    ]);
    const counts = Object.entries(await sdk.metrics(topic)).filter(([name]) => name.includes("consumed_messages"));
    expect(counts).toEqual([[expect.stringContaining('server_address="127.0.0.1"'), 1]]);
  });

  test("ends the span of a timed-out attempt once, at the timeout", async () => {
    const { topic, orders } = await subscribed("a");
    let endedAtTimeout = 0;
    const handler: Handler<Uint8Array> = async ({ attempt }, { signal }) => {
      if (attempt === 1) {
        await new Promise((resolve) => signal.addEventListener("abort", resolve));
        endedAtTimeout = sdk.ended("process", topic).length;
      }
    };
    await orders.run(handler, { limit: 1, handlerTimeoutMs: 20 });
    expect(endedAtTimeout).toBe(1);
    expect(sdk.ended("process", topic)).toMatchObject([
      { status: { code: 2 }, attributes: { "error.type": "TIMEOUT" } },
      { status: { code: 0 } },
    ]);
  });

  test("links a batch span to all of its messages", async () => {
    const { topic, orders } = await subscribed("a", "b");
    for await (const batch of orders.batches()) {
      expect(batch).toHaveLength(2);
      orders.stop();
    }
    const links = sdk.ended("send", topic).map(({ own }) => own);
    const attributes = { "messaging.batch.message_count": 2, ...server() };
    expect(sdk.ended("process", topic)).toMatchObject([{ parent: undefined, links, attributes }]);
  });

  test("a traced stream fails if its reader cannot be followed", async () => {
    const { topic, orders } = await subscribed("a");
    const reader = orders.readable().getReader();
    await reader.read();
    await expect(reader.read()).rejects.toThrow(`a stream reads messages of ${topic}`);
  });

  test("a traced handler that returns an Observable fails", async () => {
    const { topic, orders } = await subscribed("a");
    await expect(orders.run(() => of(1), { retries: 0 })).rejects.toMatchObject({ code: "HANDLER_FAILED" });
    expect(sdk.ended("process", topic)).toMatchObject([{ status: { code: api.SpanStatusCode.ERROR } }]);
  });

  test.each([true, false])("tracing does not count as reading the signal (handler reads it: %s)", async (reads) => {
    const { orders } = await subscribed("a");
    const handler: Handler<Uint8Array> = async (_, context) => {
      orders.stop({ timeoutMs: 0 });
      await new Promise((resolve) => setTimeout(resolve, 50));
      return reads && context.signal.aborted;
    };
    expect(await orders.run(handler, { handlerTimeoutMs: 60_000 })).toMatchObject({ handled: reads ? 0 : 1 });
  });

  test("a handler can close its own subscription", async () => {
    const { orders } = await subscribed("a");
    expect(await orders.run(() => orders.close())).toMatchObject({ handled: 1 });
  });
});

describe("a message loop", () => {
  test("runs each loop iteration in the trace context of its message", async () => {
    const { topic, orders } = await subscribed("a", "b", "c");
    const spans: unknown[] = [];
    async function loop() {
      for await (const message of orders) {
        expect(sdk.ended("process", topic)).toHaveLength(spans.length);
        const span = activeSpan();
        await new Promise(setImmediate);
        expect([span, activeSpan(), api.trace.getSpanContext(telemetry.contextOf(message))?.spanId]).toEqual([
          span,
          span,
          span?.split("-")[1],
        ]);
        spans.push(span);
        if (spans.length === 3) {
          break;
        }
      }
      expect(activeSpan()).toBeUndefined();
    }
    const running = loop();
    // The context does not leak to the caller.
    expect(activeSpan()).toBeUndefined();
    await running;
    expect(activeSpan()).toBeUndefined();
    expect(sdk.ended("process", topic).map(({ own }) => own)).toEqual(spans);
  });

  test("propagates the trace context to background work started in a loop body", async () => {
    const { orders } = await subscribed("a", "b");
    const started: Promise<[unknown, unknown]>[] = [];
    for await (const _ of orders.messages({ limit: 2 })) {
      const span = activeSpan();
      started.push(new Promise((resolve) => setTimeout(() => resolve([span, activeSpan()]), 50)));
    }
    expect(activeSpan()).toBeUndefined();
    for (const [before, after] of await Promise.all(started)) {
      expect(before).toBeDefined();
      expect(after).toBe(before);
    }
  });
});

test("does not record payloads, tokens or user attributes", async () => {
  const [secret, topic] = ["hunter2", newTopic()];
  const instrumented = connect({
    brokers: broker.urls,
    telemetry,
    token: `token-${secret}`,
    allowInsecure: true,
    onEvent() {},
  });
  const schema = json<{ password: string }>("passwords", { schema: { type: "object", required: ["name"] } });
  const orders = await instrumented.subscribe({ topic, subscription: "billing", create: { dispatch: "reliable" } });
  const plainProducer = await instrumented.createProducer({ topic });
  await plainProducer.send(secret, { key: secret, attributes: { password: secret } });
  const quoting = (text: string) => {
    throw new Error(`${text} is no good`);
  };
  const strict = await instrumented.createProducer({ topic: newTopic(), schema: { subject: "s", encode: quoting } });
  await expect(strict.send(secret)).rejects.toThrow(secret);
  const checked = await instrumented.createProducer({ topic: newTopic(), schema });
  await expect(checked.send({ password: secret })).rejects.toMatchObject({ code: "SCHEMA_REJECTED" });
  // The SyntaxError quotes the payload.
  await expect(orders.run((message) => message.json(), { retries: 0 })).rejects.toMatchObject({
    code: "HANDLER_FAILED",
  });
  await instrumented.close();
  expect(sdk.ended("process", topic)).toMatchObject([{ attributes: { "error.type": "SyntaxError" } }]);
  expect(sdk.dump()).toContain("SCHEMA_REJECTED");
  expect(sdk.dump()).not.toContain(secret);
  expect(JSON.stringify(await sdk.metrics(topic))).not.toContain(secret);
});

test("sends and consumes messages even if telemetry hooks throw", async () => {
  const fail = () => {
    throw new Error("no");
  };
  const loggedErrors: unknown[] = [];
  const { error } = console;
  console.error = (...args) => loggedErrors.push(args[0]);
  try {
    const failing = { instrument: (client: Danube) => client, sending: fail, acknowledging: fail };
    await using instrumented = connect({ brokers: broker.urls, telemetry: failing });
    const topic = newTopic();
    const orders = await instrumented.subscribe({ topic, subscription: "billing", create: { dispatch: "reliable" } });
    await (await instrumented.createProducer({ topic })).send("a");
    expect(await orders.run(() => {}, { limit: 1 })).toMatchObject({ handled: 1 });
  } finally {
    console.error = error;
  }
  expect(loggedErrors).toEqual(Array(2).fill("danube: telemetry failed"));
});

test("connect() validates the telemetry option", async () => {
  await connect({ brokers: broker.urls, telemetry: undefined }).close();
  expect(() => connect({ brokers: broker.urls, telemetry: {} as never })).toThrow(/"telemetry" must/);
});

test.each([
  { deduplicate: undefined, deduplicationId: undefined },
  { deduplicate: true, deduplicationId: "order-7" },
  { deduplicate: false, deduplicationId: "order-8" },
])("sets the message ID on send, receive, process and ack spans: %j", async ({ deduplicate, deduplicationId }) => {
  const { topic, orders } = await subscribed("first");
  await orders.run(() => {}, { limit: 1 });
  await orders.flush();
  const atStart: unknown[] = [];
  const tracer = api.trace.getTracerProvider().getTracer(...scope);
  const start = tracer.startSpan.bind(tracer);
  using _ = vi.spyOn(tracer, "startSpan").mockImplementation((name, options, context) => {
    atStart.push(...(name.endsWith(topic) ? [options?.attributes?.["server.port"]] : []));
    return start(name, options, context);
  });
  await (await danube.createProducer({ topic, deduplicate })).send("second", { deduplicationId });
  let id: unknown;
  for await (const message of orders.messages({ limit: 1 })) {
    id = message.id;
  }
  await orders.flush();
  const spans = ["send", "receive", "process", "ack"].map((name) => sdk.ended(name, topic).at(-1));
  expect(spans.map((span) => span?.attributes["messaging.message.id"])).toEqual([id, id, id, id]);
  expect(sdk.ended("receive", topic)).toMatchObject([{ kind: "CLIENT", links: [spans[0]?.own] }]);
  expect(atStart).toEqual(spans.map(port));
});

test.each(["loop", "run"])("after a loop has failed, a %s continues the sender's trace", async (reader) => {
  await using cluster = await startBroker({ brokers: 2 });
  await using client = connect({ brokers: cluster.urls, telemetry, backoff: () => 10, onEvent: () => {} });
  const topic = newTopic();
  const failing = await client.subscribe({ topic, subscription: "first", create: { dispatch: "non-reliable" } });
  await cluster.publish(topic, "before");
  try {
    for await (const _ of failing) {
      cluster.fault({ rpc: "Subscribe", code: 7, times: 10 });
      await cluster.moveTopic(topic, cluster.topics()[0]?.owner === 0 ? 1 : 0);
    }
    expect.unreachable();
  } catch (error) {
    expect(error).toMatchObject({ code: "PERMISSION_DENIED" });
  }
  const next = await subscribed("after");
  await broker.publish(next.topic, "traced", { attributes: { traceparent } });
  if (reader === "run") {
    await next.orders.run(() => {}, { limit: 2 });
  } else {
    for await (const message of next.orders.messages({ limit: 2 })) {
      message.ack();
    }
  }
  expect(sdk.ended("process", next.topic)[1]?.parent).toBe(foreign);
});

test("ends every process span if next() is called concurrently", async () => {
  const { topic, orders } = await subscribed("a", "b", "c");
  const messages = orders.messages();
  await Promise.all([messages.next(), messages.next(), messages.next()]);
  await messages.return?.();
  expect(sdk.ended("process", topic)).toHaveLength(3);
});
