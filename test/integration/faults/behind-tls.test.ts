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
