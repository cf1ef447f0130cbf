import { startBroker } from "@danube-messaging/client/testing";
import { expect, onTestFinished, test } from "vitest";
import { pem } from "../../support/pem.ts";
import { connect } from "./connect.ts";
import { terminateTls } from "./terminate-tls.ts";

// A TLS-terminating proxy, such as an ingress, in front of plaintext brokers that are unaware of it.

test.each<[how: string, connectUrl: (port: number) => string]>([
  ["host:port", (port) => `127.0.0.1:${port}`],
  ["http://host:port", (port) => `http://127.0.0.1:${port}`],
  ["https://host:port", (port) => `https://127.0.0.1:${port}`],
])("publishes through a TLS-terminating proxy when --connect-url is %s", async (_name, connectUrl) => {
  let inner = 0;
  const { port, close } = await terminateTls(() => inner, "server", ["h2"]);
  onTestFinished(close);
  const broker = await startBroker({ connectUrl: connectUrl(port) });
  onTestFinished(() => broker.close());
  inner = Number(new URL(broker.urls[0] as string).port);
  const url = `https://127.0.0.1:${port}`;
  const danube = connect({ brokers: url, tls: { ca: pem("ca.pem") }, token: "secret", onEvent: () => {} });
  onTestFinished(() => danube.close());
  await (await danube.createProducer({ topic: "/default/behind-tls" })).send("x");
  expect(broker.messages("/default/behind-tls").map(({ text }) => text)).toEqual(["x"]);
  expect(new Set(danube.status().connections.map((connection) => connection.url))).toEqual(new Set([url]));
});

test("concurrent large messages arrive unchanged over TLS", async () => {
  let inner = 0;
  const { port, close } = await terminateTls(() => inner, "server", ["h2"]);
  onTestFinished(close);
  const url = `https://127.0.0.1:${port}`;
  const broker = await startBroker({ connectUrl: url });
  onTestFinished(() => broker.close());
  inner = Number(new URL(broker.urls[0] as string).port);
  const danube = connect({ brokers: url, tls: { ca: pem("ca.pem") }, onEvent: () => {} });
  onTestFinished(() => danube.close());
  const topic = "/default/large";
  const { send } = await danube.createProducer({ topic, dispatch: "reliable", order: "none" });
  const texts = Array.from({ length: 128 }, (_, i) => `${1_000 + i} `.repeat(10_000));
  // The second half takes over the buffers of the first.
  await Promise.all(texts.slice(0, 64).map(async (text, i) => [await send(text), await send(texts[64 + i] as string)]));
  const received = new Set(broker.messages(topic).map(({ text }) => text));
  expect(texts.filter((text) => !received.has(text)).length).toBe(0);
});
