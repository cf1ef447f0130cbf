import process from "node:process";
import { type ConnectOptions, type Danube, isDanubeError, type ProducerOptions } from "@danube-messaging/client";
import { type EmbeddedBroker, startBroker } from "@danube-messaging/client/testing";
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from "vitest";
import { connect } from "./connect.ts";

// Application callbacks can misbehave in any way. Every call must still settle, without uncaught exceptions or
// unhandled rejections.

/** An object without a prototype that throws on every property access. */
const hostile = new Proxy(Object.create(null), {
  get() {
    throw new Error("hands off");
  },
});

const faultyCallbacks: Record<string, () => unknown> = {
  throws: () => {
    throw new Error("no");
  },
  "throws undefined": () => {
    throw undefined;
  },
  "throws an unprintable value": () => {
    throw Object.create(null);
  },
  rejects: () => Promise.reject(new Error("no, later")),
  "rejects with an unprintable value": () => Promise.reject(Object.create(null)),
  "never settles": () => new Promise(() => {}),
  "returns undefined": () => undefined,
  "returns an object that throws on property access": () => hostile,
  "returns a thenable that throws": () => ({
    // biome-ignore lint/suspicious/noThenProperty: the test requires a thenable
    then() {
      throw new Error("no thenable");
    },
  }),
  "returns a thenable that rejects": () => ({
    // biome-ignore lint/suspicious/noThenProperty: the test requires a thenable
    then: (_: unknown, reject: (reason: unknown) => void) => reject(new Error("no, thenable")),
  }),
};

const topic = "/default/functions";
let broker: EmbeddedBroker;
const uncaught: unknown[] = [];
const recordProblem = (problem: unknown) => uncaught.push(problem);

beforeAll(async () => {
  process.on("unhandledRejection", recordProblem);
  process.on("uncaughtException", recordProblem);
  // The client logs callback failures here.
  vi.spyOn(console, "error").mockImplementation(() => {});
  broker = await startBroker({ brokers: 2, loadMs: 10 });
});
// Tests run concurrently, so an uncaught error may fail a different test than the one that caused it.
afterEach(async () => {
  // Unhandled rejections are reported at the end of the event loop turn.
  await new Promise((resolve) => setTimeout(resolve, 10));
  expect(uncaught.splice(0)).toEqual([]);
});
afterAll(async () => {
  await broker.close();
  vi.restoreAllMocks();
  process.off("unhandledRejection", recordProblem);
  process.off("uncaughtException", recordProblem);
});

const limits = { attemptTimeoutMs: 200, createTimeoutMs: 400, sendTimeoutMs: 400, backoff: () => 5 };

/** Asserts that `call` resolves, or rejects with a DanubeError or TypeError. */
async function ended(label: string, call: Promise<unknown>): Promise<void> {
  const late = new Promise((_, reject) => setTimeout(() => reject(new Error(`${label} did not settle`)), 20_000));
  const reason = await Promise.race([call, late]).then(
    () => undefined,
    (error: unknown) => ({ error }),
  );
  if (reason && !isDanubeError(reason.error) && !(reason.error instanceof TypeError)) {
    expect.fail(
      `${label} rejected with ${Object.prototype.toString.call(reason.error)} ${(reason.error as Error)?.stack}`,
    );
  }
}

/** Exercises the client's producer and registry operations, then closes it. */
async function use(options: Partial<ConnectOptions>, requested: Partial<ProducerOptions> = {}): Promise<void> {
  const danube: Danube = connect({ brokers: broker.urls, onEvent: () => {}, ...limits, ...options });
  const created = danube.createProducer({ topic, partitions: 2, ...requested });
  await Promise.all([
    ended("createProducer", created),
    ended("ready()", danube.ready()),
    ended("subjects()", danube.schemas.subjects()),
    ended("ofTopic()", danube.schemas.ofTopic(topic)),
  ]);
  const producer = await created.catch(() => undefined);
  if (producer) {
    await ended("send", producer.send("x"));
    const writer = producer.writable().getWriter();
    await Promise.all([ended("write", writer.write("y")), ended("writer.close()", writer.close())]);
  }
  await danube.close({ timeoutMs: 0 });
}

describe.each(Object.entries(faultyCallbacks))("a callback that %s", (_, misbehave) => {
  const faultyCallback = misbehave as () => never;

  test.concurrent("a faulty onEvent listener does not hang the client", () => use({ onEvent: faultyCallback }));
  test.concurrent("a faulty token function does not hang the client", () => use({ token: faultyCallback }));
  test.concurrent("a faulty mapBrokerUrl function does not hang the client", () =>
    use({ mapBrokerUrl: faultyCallback }));
  test.concurrent("a faulty interceptor does not hang the client", () => use({ interceptors: [faultyCallback] }));
  test.concurrent("a faulty interceptor handler does not hang the client", () =>
    use({ interceptors: [() => faultyCallback] }));
  test.concurrent("a faulty transport factory does not hang the client", () => use({ transport: faultyCallback }));
  test.concurrent("faulty transport methods do not hang the client", () =>
    use({ transport: () => ({ unary: faultyCallback, stream: faultyCallback }) }));
  test.concurrent("a faulty transport close() method does not hang the client", async () => {
    const unary = () => Promise.reject(new Error("only ends"));
    await use({ transport: () => ({ unary, stream: unary, close: faultyCallback }) });
  });
  test.concurrent("an invalid response from a custom transport does not hang the client", async () => {
    const respond = async () => ({ message: misbehave() }) as never;
    await use({ transport: () => ({ unary: respond, stream: respond }) });
  });
  test.concurrent("a faulty schema codec does not hang the client", async () => {
    await use({}, { schema: { subject: undefined, encode: faultyCallback } });
    await use({}, { schema: { subject: undefined, encode: () => new Uint8Array(1), prepare: faultyCallback } });
  });

  test.concurrent("a faulty backoff function does not hang the client", async () => {
    broker.fault({ rpc: "SendMessage", drop: "request" });
    await use({ backoff: faultyCallback });
  });

  test.concurrent("a faulty route, key or attributes callback does not hang the producer", async () => {
    // A long timeout, because creating the producers must succeed even on a slow machine.
    const danube = connect({ brokers: broker.urls, onEvent: () => {}, ...limits, createTimeoutMs: 20_000 });
    const routed = await danube.createProducer({ topic, partitions: 2, route: faultyCallback });
    const { writable, send } = await danube.createProducer({ topic, partitions: 2 });
    const calls = [
      routed.send("x"),
      writable({ key: faultyCallback }).getWriter().write("x"),
      writable({ attributes: faultyCallback }).getWriter().write("x"),
    ];
    // The caller receives whatever these functions throw, so any rejection is accepted.
    await Promise.all(
      calls.map((call) =>
        ended(
          "the send that invoked the callback",
          call.catch(() => {}),
        ),
      ),
    );
    await ended("another send", send("x"));
    await danube.close({ timeoutMs: 0 });
  });
});

test.each([undefined, null, "why", Object.create(null), hostile])(
  "pending calls settle when a signal is aborted with a non-Error reason",
  async (reason) => {
    broker.fault({ rpc: "TopicLookup", delayMs: 300, times: 2 });
    const danube = connect({ brokers: broker.urls, onEvent: () => {}, ...limits });
    const first = new AbortController();
    const creating = ended("createProducer", danube.createProducer({ topic, partitions: 2, signal: first.signal }));
    await new Promise((resolve) => setTimeout(resolve, 30));
    first.abort(reason);
    await creating;
    const { send } = await danube.createProducer({ topic, partitions: 2, createTimeoutMs: 20_000 });
    broker.fault({ rpc: "SendMessage", delayMs: 300, times: 2 });
    const second = new AbortController();
    const sends = [1, 2, 3].map((n) => ended("send", send(String(n), { signal: second.signal })));
    await new Promise((resolve) => setTimeout(resolve, 30));
    second.abort(reason);
    await Promise.all([...sends, ended("send", send("x", { signal: second.signal }))]);
    await danube.close({ timeoutMs: 0 });
  },
);
