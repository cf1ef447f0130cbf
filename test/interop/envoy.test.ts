import { type AddressInfo, createConnection, createServer } from "node:net";
import { connect, type DanubeError, type TransportName } from "@danube-messaging/client";
import { type BrokerOptions, type EmbeddedBroker, startBroker } from "@danube-messaging/client/testing";
import { describe, expect, onTestFinished, test } from "vitest";
import { freePort, type Program, startEnvoy } from "../support/external-programs.ts";

// Covers failures of Envoy and of the brokers behind it. Envoy itself responds if it cannot reach a broker.

const topic = "/default/proxied";

async function start(options: BrokerOptions = {}, settings: readonly string[] = []) {
  const port = await freePort();
  const url = `http://127.0.0.1:${port}`;
  const broker = await startBroker({ brokers: 3, connectUrl: url, loadMs: 20, ...options });
  onTestFinished(() => broker.close());
  let envoy: Program | undefined = await startEnvoy(port, broker.urls, settings);
  const down = async () => {
    await envoy?.end();
    envoy = undefined;
  };
  onTestFinished(down);
  const up = async () => {
    envoy = await startEnvoy(port, broker.urls);
  };
  return { broker, url, down, up };
}

function client(url: string, transport: TransportName) {
  const danube = connect({ brokers: url, transport, onEvent: () => {} });
  onTestFinished(() => danube.close({ timeoutMs: 0 }));
  return danube;
}

const ownerOf = (broker: EmbeddedBroker) => broker.topics()[0]?.owner as number;
const arrived = (broker: EmbeddedBroker) => [...new Set(broker.messages(topic).map(({ text }) => text))];
const texts = (count: number) => Array.from({ length: count }, (_, i) => `${i}`);

describe.each(["socket", "node"] as const)("over %s", (transport) => {
  test("delivers queued messages after a broker restarts", async () => {
    const { broker, url } = await start({ failoverMs: 60_000 });
    const { send } = await client(url, transport).createProducer({ topic, dispatch: "reliable" });
    await send("0");
    const owner = ownerOf(broker);
    await broker.kill(owner);
    const sent = texts(20)
      .slice(1)
      .map((text) => send(text));
    await new Promise((resolve) => setTimeout(resolve, 1_500));
    await broker.restart(owner);
    await Promise.all(sent);
    expect(arrived(broker)).toEqual(texts(20));
  });

  test("sends to the new owner of a topic after a broker dies", async () => {
    const { broker, url } = await start({ failoverMs: 500 });
    const { send } = await client(url, transport).createProducer({ topic, dispatch: "reliable" });
    await send("0");
    const dead = ownerOf(broker);
    await broker.kill(dead);
    await Promise.all(
      texts(20)
        .slice(1)
        .map((text) => send(text)),
    );
    expect(arrived(broker)).toEqual(texts(20));
    expect(ownerOf(broker)).not.toBe(dead);
  });

  test("retries a send that was interrupted", async () => {
    const { broker, url } = await start();
    const danube = client(url, transport);
    const { send } = await danube.createProducer({ topic, dispatch: "reliable" });
    for (const drop of ["request", "response"] as const) {
      broker.fault({ rpc: "SendMessage", drop });
      await send(drop);
    }
    expect(broker.messages(topic).map(({ text }) => text)).toEqual(["request", "response", "response"]);
    const end = broker.fault({ rpc: "SendMessage", drop: "response", times: 1_000 });
    const error = (await send("given up", { timeoutMs: 500 }).catch((reason: unknown) => reason)) as DanubeError;
    end();
    expect(error).toMatchObject({ code: "TIMEOUT", outcome: "unknown" });
  });

  test("delivers messages that were sent while Envoy was restarting", async () => {
    const { broker, url, down, up } = await start();
    const { send } = await client(url, transport).createProducer({ topic, dispatch: "reliable" });
    await send("0");
    await down();
    const sent = texts(20)
      .slice(1)
      .map((text) => send(text));
    await new Promise((resolve) => setTimeout(resolve, 500));
    await up();
    await Promise.all(sent);
    expect(arrived(broker)).toEqual(texts(20));
  });

  test("reports Envoy's error as the cause of a timeout if all brokers are down", async () => {
    const { broker, url } = await start();
    await broker.close();
    const creating = client(url, transport).createProducer({ topic, createTimeoutMs: 1_000 });
    const error = (await creating.catch((reason: unknown) => reason)) as DanubeError;
    expect(error).toMatchObject({ code: "TIMEOUT", cause: { code: "UNAVAILABLE" } });
    expect((error.cause as Error).message).toMatch(/upstream/);
  });
});

test("neither loses nor duplicates messages when Envoy drains connections every 0.4 s", async () => {
  const ages = ["common_http_protocol_options: { max_connection_duration: 0.4s }", "drain_timeout: 0.1s"];
  const { broker, url } = await start({}, ages);
  const counter = await countConnections(Number(new URL(url).port));
  const danube = connect({ brokers: counter.url, transport: "socket", mapBrokerUrl: () => counter.url });
  onTestFinished(() => danube.close({ timeoutMs: 0 }));
  const { send } = await danube.createProducer({ topic, order: "none" });
  const end = performance.now() + 5_000;
  let sent = 0;
  const sender = async () => {
    while (performance.now() < end) {
      await send(`${++sent}`);
    }
  };
  await Promise.all(Array.from({ length: 16 }, sender));
  expect(sent).toBeGreaterThan(500);
  expect(counter.connections()).toBeGreaterThan(8);
  const numbers = broker.messages(topic).map(({ text }) => Number(text));
  expect(numbers.sort((a, b) => a - b)).toEqual(Array.from({ length: sent }, (_, i) => i + 1));
});

/** Starts a TCP proxy in front of `port` that counts connections. */
async function countConnections(port: number) {
  let connections = 0;
  const server = createServer((socket) => {
    connections++;
    const upstream = createConnection(port, "127.0.0.1");
    for (const side of [socket, upstream]) {
      side.on("error", () => {});
      side.once("close", () => void (side === socket ? upstream : socket).destroy());
    }
    socket.pipe(upstream).pipe(socket);
  });
  onTestFinished(() => void server.close());
  await new Promise<void>((resolve) => void server.listen(0, "127.0.0.1", resolve));
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { url, connections: () => connections };
}
