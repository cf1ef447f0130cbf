// The situations in which a client is closed. See handles.ts.
import { connect as dial } from "node:net";
import process from "node:process";
import type { ConnectOptions, Danube } from "@danube-messaging/client";
import { sleep } from "../support/sleep.ts";

export interface TestContext {
  runtime: "node" | "deno" | "bun";
}

const variable = (name: string) => process.env[name] ?? "";
const urls = variable("DANUBE_TEST_RELAY_URL").split(",");
const advertised = variable("DANUBE_TEST_ADVERTISED").split(",");
const silentSeed = variable("DANUBE_TEST_SILENT_URL");

/** Sends a command to the control port. Resolves after the connection has closed. */
export function command(commandLine: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket = dial({ host: "127.0.0.1", port: Number(new URL(variable("DANUBE_TEST_CONTROL")).port) });
    let response = "";
    socket.on("data", (chunk) => {
      response += chunk.toString();
    });
    socket.on("error", reject);
    socket.once("close", () => resolve(response.trim()));
    socket.write(`${commandLine}\n`);
  });
}

async function client(options: Partial<ConnectOptions> = {}): Promise<Danube> {
  const { connect } = await import("@danube-messaging/client");
  return connect({
    brokers: urls,
    transport: variable("DANUBE_TEST_TRANSPORT") as "node" | "socket",
    // Routes all connections through the relays, which count them.
    mapBrokerUrl: (url) => urls[advertised.indexOf(url)] ?? url,
    onEvent: () => {},
    ...options,
  });
}

let topics = 0;
const topic = () => `/default/handles-${process.pid}-${++topics}`;

/** The code that a promise rejects with. */
const codeOf = (promise: Promise<unknown>) =>
  promise.then(
    () => "none",
    (error: { code?: string; stack?: string }) => error.code ?? String(error.stack),
  );

function assertEqual(label: string, is: unknown, expected: unknown): void {
  if (JSON.stringify(is) !== JSON.stringify(expected)) {
    throw new Error(`${label}: expected ${JSON.stringify(expected)}, received ${JSON.stringify(is)}`);
  }
}

/** Stops the brokers while `fn` runs, and restarts them afterwards. */
async function duringOutage(fn: () => Promise<void>): Promise<void> {
  await command("kill");
  try {
    await fn();
  } finally {
    await command("restart");
  }
}

/** Creates a subscription and a producer for its topic. */
async function consumer() {
  const danube = await client();
  const name = topic();
  const { send } = await danube.createProducer({ topic: name, dispatch: "reliable" });
  return { danube, send, subscription: await danube.subscribe({ topic: name, subscription: "s", type: "exclusive" }) };
}

export const cases: Record<string, (context: TestContext) => Promise<void>> = {
  async "while a lazy producer is warming up"() {
    const { lazyProducer } = await import("@danube-messaging/client");
    const danube = await client();
    const warmUp = lazyProducer(danube, { topic: topic() }).ready();
    await danube.close();
    await warmUp;
  },

  async "closes cleanly after publishing"() {
    const { text } = await import("@danube-messaging/client");
    const danube = await client();
    await danube.ready();
    const producer = await danube.createProducer({ topic: topic(), schema: text("handles"), partitions: 2 });
    await Promise.all(["a", "b", "c"].map((text) => producer.send(text)));
    await producer.close();
    await danube.close();
  },

  async "closes cleanly after all brokers have restarted"() {
    const danube = await client();
    const { send } = await danube.createProducer({ topic: topic(), dispatch: "reliable" });
    await send("before");
    await duringOutage(async () => {});
    await send("after");
    await danube.close();
  },

  async "closes cleanly while a producer is reconnecting"() {
    const danube = await client();
    const { send } = await danube.createProducer({ topic: topic(), dispatch: "reliable" });
    await send("before");
    await duringOutage(async () => {
      const codes = [codeOf(send("1")), codeOf(send("2"))];
      await sleep(150);
      await danube.close({ timeoutMs: 0 });
      assertEqual("the sends", await Promise.all(codes), ["CLOSED", "CLOSED"]);
    });
  },

  async "closes cleanly while createProducer() waits for a broker"() {
    await duringOutage(async () => {
      const danube = await client();
      const code = codeOf(danube.createProducer({ topic: topic() }));
      await sleep(150);
      await danube.close();
      assertEqual("createProducer", await code, "CLOSED");
    });
  },

  async "closes cleanly with a zero timeout and messages in flight"() {
    const danube = await client();
    const { send } = await danube.createProducer({ topic: topic(), order: "none" });
    const codes = Array.from({ length: 100 }, (_, i) => codeOf(send(String(i))));
    await danube.close({ timeoutMs: 0 });
    const settled = new Set(await Promise.all(codes));
    assertEqual(
      "unexpected error codes",
      [...settled].filter((code) => code !== "CLOSED" && code !== "none"),
      [],
    );
  },

  async "closes cleanly while the broker is unresponsive"() {
    const danube = await client({ attemptTimeoutMs: 100, sendTimeoutMs: 300 });
    const { send } = await danube.createProducer({ topic: topic() });
    await send("before", { timeoutMs: 60_000 });
    await command("silence");
    try {
      assertEqual("the send", await codeOf(send("into silence")), "TIMEOUT");
      const code = codeOf(send("again"));
      await danube.close({ timeoutMs: 50 });
      assertEqual("the send", await code, "CLOSED");
    } finally {
      await command("speak");
    }
  },

  async "closes cleanly while the seed is unresponsive"() {
    const danube = await client({ brokers: silentSeed });
    const codes = [codeOf(danube.createProducer({ topic: topic() })), codeOf(danube.ready())];
    await sleep(100);
    await danube.close();
    assertEqual("the calls", await Promise.all(codes), ["CLOSED", "CLOSED"]);
  },

  async "closes cleanly during a TLS handshake"() {
    const danube = await client({ brokers: silentSeed.replace("http:", "https:") });
    const codes = [codeOf(danube.createProducer({ topic: topic() })), codeOf(danube.schemas.subjects())];
    await sleep(100);
    await danube.close();
    assertEqual("the calls", await Promise.all(codes), ["CLOSED", "CLOSED"]);
  },

  async "closes cleanly immediately after calls have started"() {
    const danube = await client();
    const codes = [danube.createProducer({ topic: topic() }), danube.ready(), danube.schemas.subjects()].map(codeOf);
    await danube.close();
    assertEqual("the calls", await Promise.all(codes), ["CLOSED", "CLOSED", "CLOSED"]);
  },

  async "closes cleanly after createProducer() was aborted"() {
    const danube = await client({ brokers: [silentSeed, ...urls] });
    const aborted = new AbortController();
    const code = codeOf(danube.createProducer({ topic: topic(), signal: aborted.signal }));
    await sleep(20);
    aborted.abort();
    assertEqual("createProducer", await code, "CANCELED");
    await danube.close();
  },

  async "closes cleanly while the token function is pending"() {
    const danube = await client({ token: () => new Promise(() => {}) });
    const codes = [danube.createProducer({ topic: topic() }), danube.ready(), danube.schemas.subjects()].map(codeOf);
    await sleep(20);
    await danube.close();
    assertEqual("the calls", await Promise.all(codes), ["CLOSED", "CLOSED", "CLOSED"]);
  },

  async "closes cleanly when close() is called repeatedly"() {
    const danube = await client();
    const producer = await danube.createProducer({ topic: topic() });
    const code = codeOf(producer.send("x"));
    await Promise.all([producer.close(), danube.close(), danube.close({ timeoutMs: 1_000 }), producer.close()]);
    assertEqual("the send", await code, "none");
    await danube.close({ timeoutMs: 0 });
  },

  async "closes cleanly after consuming"() {
    const { danube, send, subscription } = await consumer();
    await Promise.all(["a", "b", "c"].map((text) => send(text)));
    const { handled } = await subscription.run(() => {}, {
      limit: 2,
      forMs: 20_000,
      signal: new AbortController().signal,
    });
    assertEqual("handled", handled, 2);
    for await (const _ of subscription.messages({ limit: 1, forMs: 20_000 }));
    await danube.close();
  },

  async "closes cleanly while several consumer operations are pending"() {
    const { danube, send, subscription } = await consumer();
    const other = await danube.subscribe({ topic: subscription.topic, subscription: "other" });
    const waiting = subscription[Symbol.asyncIterator]().next();
    const running = other.run(() => Promise.reject(new Error("away")), { retries: () => 600_000 });
    await Promise.all([send("a"), send("b")]);
    await waiting;
    await sleep(20);
    await danube.close({ timeoutMs: 200 });
    assertEqual("run", (await running).reason, "stopped");
  },

  async "closes cleanly while a nacked message waits for redelivery"() {
    const { danube, send, subscription } = await consumer();
    await send("a");
    for await (const message of subscription.messages({ limit: 1 })) {
      message.nack({ delayMs: 600_000 });
    }
    await danube.close();
  },

  async "closes cleanly while a subscription's broker is unavailable"() {
    const { danube, subscription } = await consumer();
    const loop = subscription[Symbol.asyncIterator]().next();
    await duringOutage(async () => {
      await sleep(300);
      await danube.close({ timeoutMs: 200 });
    });
    assertEqual("the loop", (await loop).done, true);
  },

  async "closes cleanly when a handler calls close() repeatedly"() {
    const { danube, send, subscription } = await consumer();
    await send("a");
    const { handled } = await subscription.run(async () => {
      await Promise.all([subscription.close(), subscription.close({ timeoutMs: 0 })]);
      await Promise.all([danube.close(), danube.close({ timeoutMs: 0 })]);
    });
    assertEqual("handled", handled, 1);
  },

  async "closes cleanly after an exception in a consumer loop"() {
    const { danube, send, subscription } = await consumer();
    await send("a");
    const fail = async (messages: AsyncIterable<unknown>) => {
      for await (const _ of messages) {
        throw Object.assign(new Error("thrown"), { code: "thrown" });
      }
    };
    assertEqual("the loop", await codeOf(fail(subscription)), "thrown");
    assertEqual("the batch", await codeOf(fail(subscription.batches())), "thrown");
    await danube.close();
  },

  async "closes cleanly after subscribe() was aborted on an unresponsive broker"() {
    const danube = await client({ attemptTimeoutMs: 200 });
    const name = topic();
    await danube.createProducer({ topic: name, dispatch: "reliable" });
    const aborted = new AbortController();
    const code = codeOf(danube.subscribe({ topic: name, subscription: "s", signal: aborted.signal }));
    await sleep(5);
    await command("silence");
    try {
      aborted.abort();
      const outcome = await code;
      assertEqual("subscribe", outcome === "none" ? "CANCELED" : outcome, "CANCELED");
      await danube.close({ timeoutMs: 0 });
    } finally {
      await command("speak");
    }
  },

  async "closes cleanly while subscribe() is pending"() {
    const danube = await client();
    const code = codeOf(danube.subscribe({ topic: topic(), subscription: "s" }));
    await sleep(20);
    await danube.close();
    assertEqual("subscribe", await code, "CLOSED");
  },
};
