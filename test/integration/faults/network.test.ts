import { setTimeout as sleep } from "node:timers/promises";
import type { Interceptor } from "@connectrpc/connect";
import { createGrpcTransport, Http2SessionManager } from "@connectrpc/connect-node";
import { type ConnectOptions, connect, type DanubeEvent, type TransportFactory } from "@danube-messaging/client";
import { startBroker } from "@danube-messaging/client/testing";
import { describe, inject, type TestContext, test } from "vitest";
import { numberedTexts } from "../../support/collect.ts";
import { rejection, trackPromise } from "../../support/outcomes.ts";
import { startRelay } from "../../support/relay.ts";
import { startLink } from "./network-link.ts";

// Every network fault against every transport, because the simulation covers only the socket transport. The client
// keeps its default timeouts, and each fault lasts until its effect has been observed.

interface Variant {
  name: string;
  options: Partial<ConnectOptions>;
  /** Whether the client uses the gRPC-Web endpoint, which needs one HTTP/1.1 connection per concurrent call. */
  isWeb?: true;
}

/** A minimal custom transport, without TLS. The `sweep` suite runs the manual's recipe. */
const custom: TransportFactory = (baseUrl, { interceptors = [] }) => {
  const sessionManager = new Http2SessionManager(baseUrl);
  return { ...createGrpcTransport({ baseUrl, sessionManager, interceptors }), close: () => sessionManager.abort() };
};

const wrapErrors: Interceptor = (next) => (request) =>
  next(request).catch((cause: unknown) => {
    throw new Error(`${request.method.name} failed`, { cause });
  });

const { runtime = "node" } = inject("run");
const variantsByRuntime: Record<typeof runtime, Variant[]> = {
  node: [
    { name: "socket", options: { transport: "socket" } },
    { name: "interceptor", options: { interceptors: [wrapErrors] } },
    { name: "custom", options: { transport: custom } },
  ],
  deno: [{ name: "direct fetch", options: { transport: "fetch" } }],
  bun: [],
};
const variants: Variant[] = [
  { name: "node", options: { transport: "node" } },
  { name: "gRPC-Web fetch", options: { transport: "fetch" }, isWeb: true },
  ...variantsByRuntime[runtime],
];

const topic = "/default/orders";
const otherTopic = "/default/other";
const texts = numberedTexts(20);
const unknownOutcome = { code: "UNAVAILABLE", outcome: "unknown" };

async function setUp({ options, isWeb }: Variant, oneWayMs: number, { expect, onTestFinished }: TestContext) {
  const broker = await startBroker({ web: isWeb });
  const link = await startLink(broker.webUrl ?? (broker.urls[0] as string), oneWayMs);
  const relay = await startRelay(link.url);
  const events: DanubeEvent[] = [];
  const danube = connect({
    brokers: relay.url,
    mapBrokerUrl: () => relay.url,
    onEvent: (event) => void events.push(event),
    ...options,
  });
  onTestFinished(async () => {
    await danube.close({ timeoutMs: 0 });
    await relay.close();
    link.close();
    await broker.close();
  });
  await broker.createTopic(topic);
  await broker.createTopic(otherTopic);
  const other = await danube.createProducer({ topic: otherTopic, order: "none" });
  const poll = <T>(read: () => T) => expect.poll(read, { timeout: 60_000 });
  const eventsOf = (type: DanubeEvent["type"]) => events.filter((event) => event.type === type);
  const retries = (name: string) => events.filter((event) => event.type === "retrying" && event.topic === name).length;

  return {
    ...{ expect, poll, broker, link, relay, other, eventsOf, retries },
    stored: () => broker.messages(topic).map(({ text }) => text),
    producer: (resend: "always" | "never") => danube.createProducer({ topic, resend }),
    /** Starts a consumer, and resolves when its stream is open. */
    async consumer() {
      const subscription = await danube.subscribe({ topic, subscription: "s" });
      const received = new Set<string>();
      const running = trackPromise(subscription.run(({ text }) => void received.add(text())));
      async function receives(expected: string[]): Promise<void> {
        await poll(() => [...received]).toEqual(expected);
        await broker.acknowledged(topic, "s", 60_000);
        expect(running).toEqual({ state: "pending" });
        received.clear();
      }
      await broker.publish(topic, "before");
      await receives(["before"]);
      return { receives };
    },
    async publish(payloads: string[]) {
      for (const payload of payloads) {
        await broker.publish(topic, payload);
      }
    },
    /** Fills the connection pool with a burst, and then silently drops every connection. */
    async drop() {
      await Promise.all(numberedTexts(32).map((text) => other.send(text)));
      expect(relay.connections()).toBeGreaterThan(isWeb ? 1 : 0);
      link.forget();
    },
    /** Refuses connections, and resolves when the client has noticed. Discards the earlier events. */
    async refuse() {
      await relay.refuse(true);
      events.length = 0;
      trackPromise(other.send("probe"));
      await poll(() => retries(otherTopic)).toBeGreaterThan(1);
    },
    /** Cuts the connection after the broker has accepted the first message, and before its response arrives. */
    async cutResponse<T>(send: () => Promise<T>): Promise<T> {
      const release = link.hold("response");
      const accepted = poll(() => broker.messages(topic).length).toBeGreaterThan(0);
      const [result] = await Promise.all([send(), accepted.then(relay.cut).then(release)]);
      return result;
    },
  };
}

interface Row {
  title: string;
  /** Returns whether a documented limit excludes the variant. */
  excludes?(variant: Variant): boolean;
  run(fixture: Awaited<ReturnType<typeof setUp>>): Promise<void>;
}

const table: { fault: string; onAllRuntimes?: true; oneWayMs?: number; rows: Row[] }[] = [
  {
    fault: "refused connection",
    rows: [
      {
        title: 'delivers unsent messages once with resend "never", and reports no connection',
        async run({ expect, poll, relay, producer, refuse, retries, eventsOf, stored }) {
          const { send } = await producer("never");
          await refuse();
          const sent = trackPromise(Promise.all(texts.map((text) => send(text))));
          await poll(() => retries(topic) > 1 || sent.state !== "pending").toBe(true);
          expect(sent).toEqual({ state: "pending" });
          expect(eventsOf("connected")).toEqual([]);
          await relay.refuse(false);
          await poll(() => sent).toMatchObject({ state: "resolved" });
          expect(stored()).toEqual(texts);
          expect(eventsOf("connected")).not.toEqual([]);
        },
      },
      {
        title: "resumes a consumer, and reports no connection",
        async run({ expect, poll, relay, consumer, refuse, publish, retries, eventsOf }) {
          const { receives } = await consumer();
          await refuse();
          await publish(texts);
          await poll(() => retries(topic)).toBeGreaterThan(1);
          expect(eventsOf("connected")).toEqual([]);
          await relay.refuse(false);
          await receives(texts);
        },
      },
    ],
  },
  {
    fault: "cut connection",
    onAllRuntimes: true,
    rows: [
      {
        title: "resends only the unacknowledged message",
        async run({ expect, producer, cutResponse, stored }) {
          const { send } = await producer("always");
          await cutResponse(() => send("cut"));
          await send("after");
          expect(stored()).toEqual(["cut", "cut", "after"]);
        },
      },
      {
        title: 'reports an unknown outcome and sends no duplicate with resend "never"',
        async run({ expect, producer, cutResponse, stored }) {
          const { send } = await producer("never");
          expect(await cutResponse(() => rejection(send("cut")))).toMatchObject(unknownOutcome);
          await send("after");
          expect(stored()).toEqual(["cut", "after"]);
        },
      },
      {
        title: "resumes a consumer that received part of a message",
        async run({ expect, relay, consumer, publish }) {
          const { receives } = await consumer();
          const opened = relay.opened();
          const payloads = ["x".repeat(10_000), ...texts];
          relay.cutWithin("response", 5_000);
          await publish(payloads);
          await receives(payloads);
          expect(relay.opened()).toBeGreaterThan(opened);
        },
      },
    ],
  },
  {
    fault: "silently dropped connection",
    onAllRuntimes: true,
    rows: [
      {
        title: "delivers every message once",
        async run({ expect, producer, drop, stored }) {
          const { send } = await producer("always");
          await drop();
          await Promise.all(texts.map((text) => send(text)));
          expect(stored()).toEqual(texts);
        },
      },
      {
        title: 'fails only the first send with resend "never"',
        async run({ expect, producer, drop, stored }) {
          const { send } = await producer("never");
          await drop();
          expect(await rejection(send("dropped"))).toMatchObject(unknownOutcome);
          await Promise.all(texts.map((text) => send(text)));
          expect(stored()).toEqual(texts);
        },
      },
      {
        title: "resumes a consumer",
        async run({ consumer, drop, publish }) {
          const { receives } = await consumer();
          await drop();
          await publish(texts);
          await receives(texts);
        },
      },
      {
        title: "resumes a consumer whose client keeps publishing",
        async run({ consumer, drop, publish, other }) {
          const { receives } = await consumer();
          await drop();
          await publish(texts);
          // These sends exhaust a pool, and then succeed on new connections while the stream is still dead.
          const resumed = receives(texts);
          const progress = trackPromise(resumed);
          while (progress.state === "pending") {
            trackPromise(other.send("traffic"));
            await sleep(200);
          }
          await resumed;
        },
      },
    ],
  },
  {
    fault: "hung broker",
    rows: [
      {
        title: "delivers every message",
        async run({ expect, poll, relay, producer, retries, stored }) {
          const { send } = await producer("always");
          relay.freeze(true);
          const sent = trackPromise(Promise.all(texts.map((text) => send(text))));
          await poll(() => retries(topic)).toBeGreaterThan(0);
          relay.freeze(false);
          await poll(() => sent).toMatchObject({ state: "resolved" });
          expect([...new Set(stored())]).toEqual(texts);
        },
      },
      {
        title: 'reports an unknown outcome and sends no duplicate with resend "never"',
        async run({ expect, relay, producer, stored }) {
          const { send } = await producer("never");
          relay.freeze(true);
          expect(await rejection(send("hung"))).toMatchObject(unknownOutcome);
          relay.freeze(false);
          await send("after");
          expect([["after"], ["after", "hung"]]).toContainEqual(stored().sort());
        },
      },
      {
        title: "reports the disconnection and resumes a consumer",
        async run({ poll, relay, consumer, publish, eventsOf }) {
          const { receives } = await consumer();
          relay.freeze(true);
          await publish(texts);
          await poll(() => eventsOf("disconnected").length).toBeGreaterThan(0);
          relay.freeze(false);
          await receives(texts);
        },
      },
    ],
  },
  {
    fault: "distant broker",
    oneWayMs: 50,
    rows: [
      {
        title: "publishes and consumes without duplicates, warnings or disconnections",
        async run({ expect, producer, consumer, stored, eventsOf }) {
          const { receives } = await consumer();
          const { send } = await producer("never");
          await Promise.all(texts.map((text) => send(text)));
          await receives(texts);
          expect(stored()).toEqual(["before", ...texts]);
          expect([...eventsOf("warning"), ...eventsOf("disconnected")]).toEqual([]);
        },
      },
      {
        title: "receives more than 128 KiB per round trip",
        // A custom transport sets its own flow-control windows.
        excludes: ({ options }) => options.transport === custom,
        async run({ poll, link, consumer, publish }) {
          const { receives } = await consumer();
          const payloads = ["x".repeat(500_000)];
          // No window update reaches the broker, so the round trip lasts until the release.
          const release = link.hold("request");
          const before = link.responseBytes();
          await publish(payloads);
          await poll(() => link.responseBytes() - before).toBeGreaterThan(128 * 1_024);
          release();
          await receives(payloads);
        },
      },
    ],
  },
];

for (const { fault, oneWayMs = 0, rows } of table.filter(({ onAllRuntimes }) => onAllRuntimes || runtime === "node")) {
  describe.concurrent(fault, () => {
    for (const { title, excludes, run } of rows) {
      for (const variant of variants.filter((variant) => !excludes?.(variant))) {
        test(`${variant.name}: ${title}`, { timeout: 120_000 }, async (context) => {
          await run(await setUp(variant, oneWayMs, context));
        });
      }
    }
  });
}
