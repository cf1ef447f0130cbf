import type { Socket } from "node:net";
import type { ConnectOptions, Danube, DanubeError } from "@danube-messaging/client";
import { type EmbeddedBroker, startBroker } from "@danube-messaging/client/testing";
import { describe, expect, onTestFinished, test } from "vitest";
import { type ConnectProxy, connectProxy, type ProxyRoute } from "../../support/connect-proxy.ts";
import { pem } from "../../support/pem.ts";
import { refusingPort } from "../../support/refusing-port.ts";
import { connect } from "./connect.ts";

// Hosts where all traffic goes through an HTTP proxy, and only the proxy can resolve broker host names.

const tls = { ca: pem("ca.pem"), serverName: "broker.test" };
const topic = "/default/proxied";

async function serve(options: Parameters<typeof startBroker>[0] = {}): Promise<EmbeddedBroker> {
  const broker = await startBroker(options);
  onTestFinished(() => broker.close());
  return broker;
}

async function proxyTo(route: (target: string) => ProxyRoute): Promise<ConnectProxy & { url: string }> {
  const proxy = await connectProxy(({ target }) => route(target));
  onTestFinished(() => proxy.close());
  return { ...proxy, url: `http://127.0.0.1:${proxy.port}` };
}

function client(options: ConnectOptions): Danube {
  const danube = connect({ onEvent() {}, backoff: { maxMs: 200 }, ...options });
  onTestFinished(() => danube.close({ timeoutMs: 0 }));
  return danube;
}

const portOf = (url = "") => Number(new URL(url).port);
const rejectionOf = (promise: Promise<unknown>): Promise<DanubeError> =>
  promise.then(
    () => {
      throw new Error("expected a rejection");
    },
    (reason) => reason,
  );

describe("connecting through an HTTP proxy", () => {
  test.each([
    ["with TLS", { tls: { cert: pem("server.pem"), key: pem("server.key") } }, { tls }],
    ["without TLS", {}, {}],
  ] as const)("publishes %s and lets the proxy resolve the host name", async (label, served, options) => {
    const broker = await serve(served);
    const port = portOf(broker.urls[0]);
    const proxy = await proxyTo(() => port);
    const scheme = label === "with TLS" ? "https" : "http";
    const danube = client({ brokers: `${scheme}://danube.invalid:${port}`, proxy: proxy.url, ...options });
    await danube.ready();
    const { send } = await danube.createProducer({ topic });
    // The second message is larger than a single socket read.
    await Promise.all([send("x"), send(new Uint8Array(1_000_000))]);
    expect(broker.messages(topic).map(({ payload }) => payload.length)).toEqual([1, 1_000_000]);
    expect(proxy.requests).toEqual([{ target: `danube.invalid:${port}`, authorization: undefined }]);
    await danube.close();
    await expect.poll(proxy.open).toBe(0);
  });

  test("includes the default port and IPv6 brackets in the CONNECT request", async () => {
    const broker = await serve();
    const proxy = await proxyTo(() => portOf(broker.urls[0]));
    for (const url of ["http://danube.invalid", "http://[2001:db8::1]:6650", "http://[2001:db8::1]"]) {
      await client({ brokers: url, proxy: proxy.url }).ready();
    }
    expect(proxy.requests.map(({ target }) => target)).toEqual([
      "danube.invalid:80",
      "[2001:db8::1]:6650",
      "[2001:db8::1]:80",
    ]);
  });

  test("rejects a certificate that does not match the broker's host name", async () => {
    const broker = await serve({ tls: { cert: pem("server.pem"), key: pem("server.key") } });
    const proxy = await proxyTo(() => portOf(broker.urls[0]));
    // The certificate is valid for the tunnel's actual destination, which must not count.
    for (const host of ["danube.invalid", "192.0.2.1"]) {
      const danube = client({ brokers: `https://${host}:6650`, proxy: proxy.url, tls: { ca: tls.ca } });
      expect(await rejectionOf(danube.ready())).toMatchObject({ code: "PROTOCOL" });
    }
  });

  test("connects to advertised broker addresses through the proxy", async () => {
    const cluster = await serve({ brokers: 3, advertisedHost: "inside.invalid", failoverMs: 300 });
    const proxy = await proxyTo((target) => Number(target.split(":")[1]));
    const danube = client({ brokers: `http://seed.invalid:${portOf(cluster.urls[0])}`, proxy: proxy.url });
    const producer = await danube.createProducer({ topic, partitions: 6 });
    for (let key = 0; key < 30; key++) {
      await producer.send("x", { key: `${key}` });
    }
    const hosts = new Set(proxy.requests.map(({ target }) => target.split(":")[0]));
    expect(hosts).toEqual(new Set(["seed.invalid", "inside.invalid"]));
    expect(new Set(proxy.requests.map(({ target }) => target.split(":")[1])).size).toBe(3);
    await cluster.kill(1);
    await Promise.all(Array.from({ length: 30 }, (_, key) => producer.send("y", { key: `${key}` })));
  });

  test("omits proxy credentials from errors, events and status()", async () => {
    const broker = await serve();
    const authorizations: (string | undefined)[] = [];
    const proxy = await connectProxy(({ authorization }) => {
      authorizations.push(authorization);
      return authorization
        ? portOf(broker.urls[0])
        : (socket) => socket.end("HTTP/1.1 407 Who are you?\r\nProxy-Authenticate: Basic\r\n\r\n");
    });
    onTestFinished(() => proxy.close());
    const events: unknown[] = [];
    const danube = client({
      brokers: "http://danube.invalid:6650",
      proxy: `http://us%40er:p%C3%A4ss%3Aw0rd@127.0.0.1:${proxy.port}`,
      onEvent: (event) => void events.push(event),
    });
    const { send } = await danube.createProducer({ topic });
    await send("x");
    expect(Buffer.from(authorizations[0]?.replace("Basic ", "") ?? "", "base64").toString()).toBe("us@er:päss:w0rd");
    proxy.close();
    const error = await rejectionOf(send("y", { timeoutMs: 2_000 }));
    expect(error.message).toContain(`http://127.0.0.1:${proxy.port}`);
    const serialized = JSON.stringify([events, danube.status(), error], (_, value) =>
      value instanceof Error ? [String(value), value.cause, value.stack] : typeof value === "bigint" ? 0 : value,
    );
    expect(serialized).not.toMatch(/w0rd|dzByZ/);
  });
});

describe("a failing HTTP proxy", () => {
  const respondWith = (text: string) => (client: Socket) => void client.end(`${text}\r\n\r\n`);

  test.each<[what: string, way: ProxyRoute, code: string, words: RegExp]>([
    [
      "requires credentials",
      respondWith("HTTP/1.1 407 Proxy Authentication Required"),
      "UNAUTHENTICATED",
      /407.*"proxy"/,
    ],
    ["denies access", respondWith("HTTP/1.1 403 Forbidden"), "PERMISSION_DENIED", /403/],
    ["does not support CONNECT", respondWith("HTTP/1.1 405 Method Not Allowed"), "PROTOCOL", /405.*CONNECT/],
    ["sends a response that is not HTTP", respondWith("220 mail.example ESMTP"), "PROTOCOL", /invalid HTTP response/],
  ])("fails immediately if the proxy %s", async (_, route, code, pattern) => {
    const proxy = await proxyTo(() => route);
    const danube = client({
      brokers: "http://danube.invalid:6650",
      proxy: proxy.url,
      token: "t0k3n",
      allowInsecure: true,
    });
    const error = await rejectionOf(danube.createProducer({ topic }));
    expect(error).toMatchObject({ code, retryable: false });
    expect(error.message).toMatch(pattern);
    expect(error.message).toContain(proxy.url);
    await expect.poll(proxy.open).toBe(0);
  });

  test.each<[what: string, way: ProxyRoute, words: RegExp]>([
    ["cannot reach the broker", respondWith("HTTP/1.1 502 Bad Gateway"), /502/],
    ["is busy", respondWith("HTTP/1.0 503 Service Unavailable"), /503/],
    ["times out waiting for the broker", respondWith("HTTP/1.1 504 Gateway Timeout"), /504/],
    ["closes the connection", (client) => client.destroy(), /closed|ECONNRESET/i],
    ["hangs", () => {}, /did not respond within 1000 ms/],
    ["hangs mid-response", (client) => client.write("HTTP/1.1 2"), /did not respond within/],
  ])("retries and reports the proxy URL if the proxy %s", async (_, route, pattern) => {
    const broker = await serve();
    let isHealthy = false;
    const proxy = await proxyTo(() => (isHealthy ? portOf(broker.urls[0]) : route));
    const danube = client({ brokers: "http://danube.invalid:6650", proxy: proxy.url, createTimeoutMs: 2_000 });
    const error = await rejectionOf(danube.createProducer({ topic }));
    expect(error).toMatchObject({ code: "TIMEOUT", retryable: true, cause: { code: "UNAVAILABLE" } });
    expect(error.message).toMatch(pattern);
    expect(error.message).toContain(proxy.url);
    const creating = danube.createProducer({ topic, createTimeoutMs: 20_000 });
    isHealthy = true;
    await (await creating).send("x");
  });

  test("retries and reports the proxy URL if the proxy is unreachable", async () => {
    const proxy = `http://127.0.0.1:${await refusingPort()}`;
    const danube = client({ brokers: "http://danube.invalid:6650", proxy, createTimeoutMs: 2_000 });
    const error = await rejectionOf(danube.createProducer({ topic }));
    expect(error).toMatchObject({ code: "TIMEOUT" });
    expect(error.message).toContain(`the proxy ${proxy} cannot be reached`);
  });
});
