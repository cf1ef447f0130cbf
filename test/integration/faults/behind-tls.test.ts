import { type AddressInfo, connect as dial } from "node:net";
import { createServer, type TLSSocket } from "node:tls";
import { startBroker } from "@danube-messaging/client/testing";
import { expect, onTestFinished, test } from "vitest";
import { pem } from "../../support/pem.ts";
import { connect } from "./connect.ts";

// A TLS-terminating proxy, such as an ingress, in front of plaintext brokers that are unaware of it.

/** Terminates TLS and forwards the plaintext to `port()`. */
async function terminateTls(port: () => number): Promise<number> {
  const sockets = new Set<TLSSocket>();
  const server = createServer({ cert: pem("server.pem"), key: pem("server.key"), ALPNProtocols: ["h2"] }, (socket) => {
    const inner = dial(port(), "127.0.0.1");
    sockets.add(socket);
    for (const [source, other] of [
      [socket, inner],
      [inner, socket],
    ] as const) {
      source.on("error", () => {});
      source.on("close", () => other.destroy());
      source.pipe(other);
    }
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => {
    server.close();
    for (const socket of sockets) {
      socket.destroy();
    }
  });
  return (server.address() as AddressInfo).port;
}

test.each<[how: string, connectUrl: (port: number) => string]>([
  ["host:port", (port) => `127.0.0.1:${port}`],
  ["http://host:port", (port) => `http://127.0.0.1:${port}`],
  ["https://host:port", (port) => `https://127.0.0.1:${port}`],
])("publishes through a TLS-terminating proxy when --connect-url is %s", async (_name, connectUrl) => {
  let inner = 0;
  const port = await terminateTls(() => inner);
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
