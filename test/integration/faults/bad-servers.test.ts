import { createServer as createHttp1Server } from "node:http";
import { type AddressInfo, createServer, type Server, type Socket } from "node:net";
import type { ConnectOptions, DanubeError, DanubeEvent } from "@danube-messaging/client";
import { type EmbeddedBroker, startBroker } from "@danube-messaging/client/testing";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { pem } from "../../support/pem.ts";
import { connect } from "./connect.ts";

// Connecting to the wrong kind of server must fail promptly with a clear error and leave no connection open.

/** Starts a server that calls `greet` for each connection and counts its open connections. */
async function serve(
  greet: (socket: Socket) => void,
  server: Server = createServer(greet),
): Promise<{ url: string; connections(): number }> {
  const sockets = new Set<Socket>();
  server.on("connection", (socket: Socket) => {
    sockets.add(socket);
    // A socket emits "close" only if it is being read.
    socket.resume();
    socket.on("error", () => {});
    socket.on("close", () => sockets.delete(socket));
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => {
    for (const socket of sockets) {
      socket.destroy();
    }
    server.close();
  });
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, connections: () => sockets.size };
}

/** Timeouts for cases that retry until the deadline; long enough for several attempts. */
const short: Partial<ConnectOptions> = { attemptTimeoutMs: 300, createTimeoutMs: 1_500 };

async function tryBoth(options: ConnectOptions): Promise<{ ready: DanubeError; create: DanubeError }> {
  const danube = connect({ onEvent: () => {}, ...options });
  const rejectionOf = (promise: Promise<unknown>) =>
    promise.then(
      () => ({ code: "none", message: "expected a rejection" }) as never,
      (reason: DanubeError) => reason,
    );
  const result = {
    ready: await rejectionOf(danube.ready()),
    create: await rejectionOf(danube.createProducer({ topic: "/default/bad" })),
  };
  await danube.close();
  return result;
}

describe("a server that is not a Danube broker", () => {
  const noise = Uint8Array.from({ length: 3_000 }, (_, i) => (i * 7_919) % 251);
  const servers: [what: string, greet: (socket: Socket) => void, server?: Server][] = [
    ["speaks HTTP/1", () => {}, createHttp1Server((_, response) => response.end("<html>hello</html>"))],
    ["sends malformed data", (socket) => socket.write(noise)],
    ["sends malformed data and disconnects", (socket) => socket.end(noise)],
  ];
  for (const [label, greet, server] of servers) {
    test(`fails with PROTOCOL and closes the connection if the server ${label}`, async () => {
      const { url, connections } = await serve(greet, server);
      const { ready, create } = await tryBoth({ brokers: url });
      expect(ready).toMatchObject({ code: "PROTOCOL", retryable: false });
      expect(create).toMatchObject({ code: "PROTOCOL" });
      expect(create.message).toContain(url);
      await expect.poll(connections, { timeout: 20_000 }).toBe(0);
    });
  }

  test("times out and closes the connection if the server never responds", async () => {
    const { url, connections } = await serve(() => {});
    const { ready, create } = await tryBoth({ brokers: url, ...short });
    expect(ready.code).toBe("UNAVAILABLE");
    expect(create).toMatchObject({ code: "TIMEOUT", cause: { code: "TIMEOUT" } });
    await expect.poll(connections, { timeout: 20_000 }).toBe(0);
  });

  for (const [label, afterMs] of [
    ["immediately", 0],
    ["after 50 ms", 50],
  ] as const) {
    // A forwarded port does this while its broker starts, so the client retries and warns about other possible causes.
    test(`mentions TLS in the error if the server disconnects ${label}`, async () => {
      const { url, connections } = await serve((socket) => setTimeout(() => socket.destroy(), afterMs));
      const warnings: string[] = [];
      const onEvent = (event: DanubeEvent) => event.type === "warning" && warnings.push(event.code);
      const { ready, create } = await tryBoth({ brokers: url, onEvent, ...short });
      expect(ready).toMatchObject({ code: "UNAVAILABLE", retryable: true });
      expect(create).toMatchObject({ code: "TIMEOUT", cause: { code: "UNAVAILABLE" } });
      expect(create.message).toContain("if it requires TLS, use an https:// URL");
      expect(warnings).toContain("BROKER_SILENT");
      await expect.poll(connections, { timeout: 20_000 }).toBe(0);
    });
  }

  test("tries the next seed broker if the first sends malformed data", async () => {
    const broker = await startBroker();
    onTestFinished(() => broker.close());
    const { url } = await serve((socket) => socket.end(noise));
    const danube = connect({ brokers: [url, ...broker.urls], onEvent: () => {} });
    onTestFinished(() => danube.close());
    await danube.ready();
    await (await danube.createProducer({ topic: "/default/good" })).send("x");
  });
});

describe("TLS", () => {
  let plaintextBroker: EmbeddedBroker;
  let secure: EmbeddedBroker;
  let mutual: EmbeddedBroker;
  const ca = pem("ca.pem");
  const server = { cert: pem("server.pem"), key: pem("server.key") };
  const client = { cert: pem("client.pem"), key: pem("client.key") };

  beforeAll(async () => {
    [plaintextBroker, secure, mutual] = await Promise.all([
      startBroker(),
      startBroker({ tls: server, tokens: ["secret"] }),
      startBroker({ tls: { ...server, ca } }),
    ]);
  });
  afterAll(() => Promise.all([plaintextBroker, secure, mutual].map((broker) => broker.close())));

  const url = (broker: EmbeddedBroker) => broker.urls[0] as string;
  const rejections: [what: string, options: () => ConnectOptions][] = [
    ["an https:// URL for a plaintext port", () => ({ brokers: url(plaintextBroker).replace("http", "https") })],
    ["a certificate from an unknown CA", () => ({ brokers: url(secure) })],
    ["a tls.ca that did not issue the certificate", () => ({ brokers: url(secure), tls: { ca: pem("other-ca.pem") } })],
    ["a mismatched tls.serverName", () => ({ brokers: url(secure), tls: { ca, serverName: "elsewhere.test" } })],
    ["a missing client certificate", () => ({ brokers: url(mutual), tls: { ca } })],
  ];
  for (const [label, options] of rejections) {
    test(`fails with PROTOCOL on ${label}`, async () => {
      const { ready, create } = await tryBoth(options());
      expect(ready.code).toBe("PROTOCOL");
      expect(create.code).toBe("PROTOCOL");
    });
  }

  test("suggests https:// when an http:// URL points to a TLS port", async () => {
    const { ready, create } = await tryBoth({ brokers: url(secure).replace("https", "http"), ...short });
    expect(ready.message).toContain("if it requires TLS, use an https:// URL");
    expect(create.code).toBe("TIMEOUT");
    expect(create.message).toContain("if it requires TLS, use an https:// URL");
  });

  const successes: [what: string, options: () => ConnectOptions][] = [
    ["a custom CA and a token", () => ({ brokers: url(secure), tls: { ca }, token: "secret" })],
    [
      "a CA certificate passed as bytes",
      () => ({ brokers: url(secure), tls: { ca: [new TextEncoder().encode(ca)] }, token: "secret" }),
    ],
    [
      "a custom tls.serverName",
      () => ({ brokers: url(secure), tls: { ca, serverName: "broker.test" }, token: "secret" }),
    ],
    ["a client certificate", () => ({ brokers: url(mutual), tls: { ca, ...client } })],
    [
      "TLS options and a URL without a scheme",
      () => ({ brokers: url(mutual).replace("https://", ""), tls: { ca, ...client } }),
    ],
  ];
  for (const [label, options] of successes) {
    test(`publishes with ${label}`, async () => {
      const danube = connect({ onEvent: () => {}, ...options() });
      onTestFinished(() => danube.close());
      await danube.ready();
      await (await danube.createProducer({ topic: "/default/secure" })).send("x");
    });
  }

  test("rejects a missing or invalid token with UNAUTHENTICATED", async () => {
    const tls = { ca };
    expect((await tryBoth({ brokers: url(secure), tls })).create).toMatchObject({ code: "UNAUTHENTICATED" });
    expect((await tryBoth({ brokers: url(secure), tls, token: "wrong" })).create).toMatchObject({
      code: "UNAUTHENTICATED",
    });
    const tokens = ["expired", "secret", "unused"];
    let tokenCalls = 0;
    const danube = connect({ brokers: url(secure), tls, token: () => tokens[tokenCalls++] as string });
    onTestFinished(() => danube.close());
    const producers = Array.from({ length: 5 }, (_, i) =>
      danube.createProducer({ topic: "/default/tokens", name: `p${i}` }),
    );
    await Promise.all((await Promise.all(producers)).map(({ send }) => send("x")));
    expect(tokenCalls).toBe(2);
  });
});
