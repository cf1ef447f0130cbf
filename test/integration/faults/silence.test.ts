import { execFile, fork } from "node:child_process";
import { once } from "node:events";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import type { ConnectOptions } from "@danube-messaging/client";
import { startBroker } from "@danube-messaging/client/testing";
import { expect, onTestFinished, test, vi } from "vitest";
import { startRelay } from "../../support/relay.ts";
import { connect } from "./connect.ts";

// Silence without a broker failure: a NAT that dropped the connection, a slow broker, or a blocked process.

async function setUp(options: Partial<ConnectOptions> = {}) {
  const broker = await startBroker();
  const relay = await startRelay(broker.urls[0] as string);
  const danube = connect({ brokers: relay.url, onEvent() {}, ...options });
  const end = async () => {
    await danube.close({ timeoutMs: 0 });
    await relay.close();
    await broker.close();
  };
  return { broker, relay, danube, end };
}

test("detects that a NAT dropped the connection during a send", async () => {
  // The node transport sends no keepalive pings: Deno's node:http2 crashes when a ping timeout ends a session.
  // The attempt timeout exceeds the test timeout. For the timing, see test/unit/transport/socket/keepalive.test.ts.
  const { broker, relay, danube, end } = await setUp({ transport: "socket", attemptTimeoutMs: 600_000 });
  const topic = "/default/forgotten";
  const { send } = await danube.createProducer({ topic });
  await send("before");
  relay.forget();
  await send("after");
  expect(broker.messages(topic)).toHaveLength(2);
  await end();
});

test("resumes a subscription whose connection was dropped by a NAT", async () => {
  const { broker, relay, danube, end } = await setUp({ attemptTimeoutMs: 1_000 });
  const topic = "/default/forgotten-stream";
  await broker.createTopic(topic);
  const subscription = await danube.subscribe({ topic, subscription: "s" });
  await broker.publish(topic, "before");
  const texts: string[] = [];
  for await (const { text } of subscription) {
    texts.push(text());
    if (texts.length === 2) {
      break;
    }
    relay.forget();
    await broker.publish(topic, "after");
  }
  expect(texts).toEqual(["before", "after"]);
  await end();
});

test("keeps the connection to a slow broker when several sends are aborted", async () => {
  const { broker, relay, danube, end } = await setUp();
  const { send } = await danube.createProducer({ topic: "/default/slow", order: "none" });
  await send("before");
  const { transports } = danube.status().counters;
  broker.fault({ rpc: "SendMessage", delayMs: 30_000, times: 100 });
  for (const ms of [1_600, 300, 1_600, 300]) {
    const timeoutSignal = AbortSignal.timeout(ms);
    await expect(send("given up", { signal: timeoutSignal })).rejects.toMatchObject({ code: "CANCELED" });
  }
  expect(danube.status().counters).toMatchObject({ transports, disconnected: 0 });
  expect(relay.connections()).toBe(1);
  await end();
});

test.each(["plain", "intercepted"])("does not time out %s calls because of a blocked event loop", async (mode) => {
  const broker = await startBroker();
  broker.fault({ rpc: "SendMessage", delayMs: 300, times: 1_000 });
  const topic = "/default/held-up";
  const child = fileURLToPath(new URL("./blocked-loop-child.ts", import.meta.url));
  const command = "Deno" in globalThis ? ["run", "-A", child] : [child];
  const { stdout } = await promisify(execFile)(process.execPath, [...command, broker.urls[0] as string, topic, mode]);
  expect(stdout.trim()).toBe("20 acknowledged");
  expect(broker.messages(topic)).toHaveLength(21);
  await broker.close();
});

test("sends no duplicates to a broker whose event loop was blocked", async () => {
  const child = fileURLToPath(new URL("./blocked-loop-broker.ts", import.meta.url));
  const broker = fork(child, { stdio: ["ignore", "inherit", "inherit", "ipc"] });
  onTestFinished(() => void broker.kill());
  const nextMessage = async () => (await once(broker, "message"))[0];
  const [url] = (await nextMessage()) as string[];
  const danube = connect({ brokers: url as string, onEvent() {} });
  const { send } = await danube.createProducer({ topic: "/default/held-up", order: "none" });
  await send("before");
  for (const ms of [1_700, 2_300, 2_900]) {
    broker.send(ms);
    expect(await nextMessage()).toBe(ms);
    // Sends are in flight both while the broker is blocked and while it catches up.
    for (let i = 0; i < 40; i++) {
      await Promise.all([send("a"), send("b")]);
    }
  }
  broker.send("count");
  expect(await nextMessage()).toBe(1 + 3 * 80);
  await danube.close();
});

test("send timeouts are unaffected by system clock changes", async () => {
  const { broker, danube, end } = await setUp();
  const { send } = await danube.createProducer({ topic: "/default/clock", order: "none" });
  await send("before");
  broker.fault({ rpc: "SendMessage", delayMs: 600_000 });
  broker.fault({ rpc: "SendMessage", delayMs: 400 });
  vi.useFakeTimers({ toFake: ["Date"], now: Date.now() });
  try {
    const late = send("late", { timeoutMs: 200 });
    const longSend = send("patient", { timeoutMs: 60_000 });
    vi.setSystemTime(Date.now() - 3_600_000);
    await expect(late).rejects.toMatchObject({ code: "TIMEOUT" });
    vi.setSystemTime(Date.now() + 7_200_000);
    await longSend;
  } finally {
    vi.useRealTimers();
  }
  await end();
});
