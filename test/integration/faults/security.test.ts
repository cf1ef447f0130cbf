import type { ConnectOptions, DanubeError } from "@danube-messaging/client";
import { startBroker } from "@danube-messaging/client/testing";
import { describe, expect, onTestFinished, test } from "vitest";
import { TopicPartitionsResponseSchema } from "../../../gen/danube/danube_api_pb.ts";
import { pem } from "../../support/pem.ts";
import { withoutGeneratedId } from "../../support/predictable-sends.ts";
import { connect } from "./connect.ts";
import {
  type FakeResponse,
  type RawServer,
  type ReceivedCall,
  redirectTo,
  responseWith,
  served,
  startRawServer,
} from "./raw-servers.ts";

// Hostile broker responses, and where tokens are sent. See docs/security.md for the guarantees.

const ca = pem("ca.pem");
const server = { cert: pem("server.pem"), key: pem("server.key") };
const token = "eyJhbGciOiJIUzI1NiJ9.c2VjcmV0LXRva2Vu.S3cr3tSignature";
const topic = "/default/secure";

async function serve(
  respond: (call: ReceivedCall) => FakeResponse | undefined,
  tls?: typeof server,
): Promise<RawServer> {
  // Listen on 0.0.0.0, which reaches this machine but is not a loopback address.
  const rawServer = await startRawServer(respond, tls, "0.0.0.0");
  onTestFinished(rawServer.close);
  return rawServer;
}

/** Calls createProducer on a new client and returns the expected error. */
async function rejectionOf(options: ConnectOptions): Promise<DanubeError> {
  const danube = connect({ attemptTimeoutMs: 1_000, createTimeoutMs: 20_000, onEvent: () => {}, ...options });
  onTestFinished(() => danube.close());
  return danube.createProducer({ topic }).then(
    () => ({ code: "none", message: "expected a rejection" }) as never,
    (reason: DanubeError) => reason,
  );
}

/** Responds to lookups with `respond`, and to other calls normally. */
const withLookupResponse = (respond: () => FakeResponse) => (call: ReceivedCall) =>
  call.rpc === "TopicLookup" ? respond() : served(call);
const tokensAt = ({ calls }: RawServer) => calls.filter(({ header }) => header.authorization !== undefined).length;

describe("redirects to a plaintext address", () => {
  const variants: [what: string, url: (port: number) => string][] = [
    ["a non-loopback address", (port) => `http://0.0.0.0:${port}`],
    ["an uppercase URL", (port) => `HTTP://0.0.0.0:${port}/`],
    ["an address without a scheme", (port) => `0.0.0.0:${port}`],
    ["a numeric host", (port) => `http://0:${port}`],
    ["an IPv4-mapped IPv6 address", (port) => `http://[::ffff:127.0.0.1]:${port}`],
    ["a URL with embedded line breaks", (port) => `http://0.0.\r\n0.0:${port}`],
  ];
  for (const proxy of [false, true]) {
    for (const [label, url] of variants) {
      test(`does not send the token when redirected to ${label}${proxy ? " as a proxy" : ""}`, async () => {
        const otherServer = await serve(served);
        const lookup = () => redirectTo(url(otherServer.port), `http://broker:${otherServer.port}`, proxy);
        const seed = await serve(withLookupResponse(lookup));
        const error = await rejectionOf({ brokers: `http://127.0.0.1:${seed.port}`, token });
        expect(error).toMatchObject({ code: "UNAUTHENTICATED", retryable: false });
        expect(error.message).toContain("without TLS");
        expect(tokensAt(seed)).toBeGreaterThan(0);
        expect(otherServer.calls).toEqual([]);
      });
    }
  }

  test("sends the token to a plaintext address if allowInsecure is set", async () => {
    const otherServer = await serve(served);
    const seed = await serve(withLookupResponse(() => redirectTo(`http://0.0.0.0:${otherServer.port}`)));
    await rejectionOf({ brokers: `http://127.0.0.1:${seed.port}`, token, allowInsecure: true });
    expect(tokensAt(otherServer)).toBeGreaterThan(0);
  });

  test("does not follow a redirect from TLS to plaintext", async () => {
    const otherServer = await serve(served);
    const seed = await serve(
      withLookupResponse(() => redirectTo(`http://127.0.0.1:${otherServer.port}`)),
      server,
    );
    const brokers = `https://127.0.0.1:${seed.port}`;
    const tls = { ca };
    for (const options of [
      { brokers, tls },
      { brokers, tls, token },
      { brokers, tls, mapBrokerUrl: (url: string) => url.replace("https:", "http:") },
    ]) {
      const error = await rejectionOf(options);
      expect(error).toMatchObject({ code: "PROTOCOL" });
      expect(error.message).toContain("refusing to downgrade from TLS to plaintext");
    }
    expect(otherServer.calls).toEqual([]);
  });
});

describe("invalid broker addresses in lookup responses", () => {
  // Each address points to a test server or to nothing.
  const addresses: [what: string, address: (port: number) => string][] = [
    ["a javascript: URL", () => "javascript:alert(1)"],
    ["a javascript: URL with a host", (port) => `javascript://127.0.0.1:${port}/%0aalert(1)`],
    ["a file: URL", () => new URL("../../support/certs/ca.pem", import.meta.url).href],
    ["a Unix socket URL", (port) => `unix:///danube-${port}.sock`],
    ["a URL without slashes", (port) => `https:127.0.0.1:${port}`],
    ["a URL with user info that looks like a host", (port) => `http://127.0.0.1:${port}@127.0.0.1:${port}`],
    ["a URL with credentials", (port) => `https://user:password@127.0.0.1:${port}`],
    ["a URL with a path", (port) => `https://127.0.0.1:${port}/path`],
    ["a URL with a query", (port) => `https://127.0.0.1:${port}?query`],
    ["a URL with a fragment", (port) => `https://127.0.0.1:${port}#fragment`],
    ["a URL without a host", () => "https://"],
    ["a URL with an out-of-range port", () => "https://127.0.0.1:99999"],
    ["terminal escape sequences", () => "\u001b[2J\u001b]0;owned\u0007"],
    ["a host name of a million characters", () => `https://${"a".repeat(1_000_000)}:1`],
    ["a string of a million characters", () => `\n${"x".repeat(1_000_000)}`],
  ];
  test.each(addresses)("fails with a sanitized error if a lookup returns %s", async (_, address) => {
    const otherServer = await serve(served);
    const seed = await serve(withLookupResponse(() => redirectTo(address(otherServer.port))));
    const error = await rejectionOf({ brokers: `http://127.0.0.1:${seed.port}`, token, createTimeoutMs: 2_000 });
    expect(error).toMatchObject({ code: expect.stringMatching(/PROTOCOL|TIMEOUT/) as string });
    expect(error.message.length).toBeLessThan(3_000);
    expect(error.message).not.toMatch(/\p{Cc}/u);
    expect(otherServer.calls).toEqual([]);
  });

  test("does not connect to an address if mapBrokerUrl throws", async () => {
    const otherServer = await serve(served);
    const seed = await serve(withLookupResponse(() => redirectTo(`http://127.0.0.1:${otherServer.port}`)));
    const error = await rejectionOf({
      brokers: `http://127.0.0.1:${seed.port}`,
      token,
      mapBrokerUrl() {
        throw new Error("not one of ours");
      },
    });
    expect(error).toMatchObject({ code: "PROTOCOL" });
    expect(error.message).toContain("not one of ours");
    expect(otherServer.calls).toEqual([]);
  });

  for (const name of ["http://b:1\r\nx-admin: 1", "http://b:1\nx-admin: 1", "bröker:1", "b\0:1", "a".repeat(5_000)]) {
    test(`does not send the invalid broker name ${JSON.stringify(name.slice(0, 30))} as a proxy header`, async () => {
      const seed = await serve(withLookupResponse(() => redirectTo("", name, true)));
      const error = await rejectionOf({ brokers: `http://127.0.0.1:${seed.port}` });
      expect(error).toMatchObject({ code: "PROTOCOL" });
      expect(error.message.length).toBeLessThan(3_000);
      expect(seed.calls.flatMap(({ header }) => Object.keys(header))).not.toContain("x-danube-broker-url");
    });
  }
});

test("fails with PROTOCOL if the broker reports an out-of-range partition number", async () => {
  const partitions = [`${topic}-part-4294967295`];
  const seed = await serve((call) =>
    call.rpc === "TopicLookup"
      ? { status: 5, statusMessage: "no such topic" }
      : call.rpc === "TopicPartitions"
        ? responseWith(TopicPartitionsResponseSchema, { partitions })
        : served(call),
  );
  const error = await rejectionOf({ brokers: `http://127.0.0.1:${seed.port}` });
  expect(error).toMatchObject({ code: "PROTOCOL" });
  expect(seed.calls.filter(({ rpc }) => rpc === "CreateProducer")).toEqual([]);
});

describe("error messages from a broker", () => {
  const failing = (message: string, header = {}) =>
    serve((call) => (call.rpc === "CreateProducer" ? { status: 7, statusMessage: message, header } : served(call)));

  test("strips terminal escape sequences and line breaks from broker errors", async () => {
    const seed = await failing("no\r\n\u001b[31mroot\u001b[0m\u0007\u009b2J\u2028\u202elogged in");
    const error = await rejectionOf({ brokers: `http://127.0.0.1:${seed.port}` });
    expect(error).toMatchObject({ code: "PERMISSION_DENIED" });
    expect(error.message).toContain("root");
    for (let current: unknown = error; current instanceof Error; current = current.cause) {
      expect(current.message).not.toMatch(/[\p{Cc}\u2028\u202e]/u);
    }
  });

  test("truncates long broker error messages", async () => {
    const seed = await failing("long,".repeat(2_400));
    const error = await rejectionOf({ brokers: `http://127.0.0.1:${seed.port}` });
    expect(error).toMatchObject({ code: "PERMISSION_DENIED" });
    expect(error.message.length).toBeLessThan(5_000);
    expect(error.message).toContain("more characters");
  });

  test("fails only the affected call if its trailers exceed 64 KiB", async () => {
    let odd = true;
    const seed = await serve((call) =>
      call.rpc === "CreateProducer" && odd ? { status: 7, statusMessage: "x".repeat(200_000) } : served(call),
    );
    const danube = connect({ brokers: `http://127.0.0.1:${seed.port}`, onEvent: () => {}, attemptTimeoutMs: 1_000 });
    onTestFinished(() => danube.close());
    await expect(danube.createProducer({ topic, createTimeoutMs: 1_500 })).rejects.toMatchObject({
      code: expect.stringMatching(/TIMEOUT|UNAVAILABLE|PROTOCOL/) as string,
    });
    odd = false;
    await (await danube.createProducer({ topic })).send("x");
  });

  // Compressed, the first error is within the limit, and the second is not.
  test.each([70_000, 200_000])("does not retry a send whose error has %i characters", async (length) => {
    const broker = await startBroker();
    const danube = connect({ brokers: broker.urls, transport: "socket", onEvent: () => {} });
    onTestFinished(() => danube.close().then(() => broker.close()));
    const { send } = await danube.createProducer({ topic, order: "none" });
    broker.fault({ rpc: "SendMessage", code: 3, message: `schema validation failed: ${"a".repeat(length)}` });
    expect(await Promise.allSettled([send("invalid"), send("valid")])).toMatchObject([
      { reason: { code: "SCHEMA_REJECTED", outcome: "rejected", retryable: false } },
      { status: "fulfilled" },
    ]);
  });
});

describe("tokens", () => {
  test("completes all in-flight sends when the token is rotated", async () => {
    let good = "first-token";
    const seed = await serve((call) =>
      call.header.authorization === `Bearer ${good}` ? served(call) : { status: 16, statusMessage: "Invalid token" },
    );
    let tokenCalls = 0;
    const tokens = ["first-token", "second-token"];
    const danube = connect({
      brokers: `http://127.0.0.1:${seed.port}`,
      onEvent: () => {},
      async token() {
        await new Promise((resolve) => setTimeout(resolve, 20));
        return tokens[tokenCalls++] as string;
      },
    });
    onTestFinished(() => danube.close());
    const { send } = await danube.createProducer({ topic, order: "none" });
    expect(tokenCalls).toBe(1);
    const sending = Array.from({ length: 1_000 }, async (_, i) => {
      if (i === 500) {
        good = "second-token";
      }
      await send(`message ${i}`);
    });
    await Promise.all(sending);
    expect(tokenCalls).toBe(2);
    // The rejected token is not retried for every message.
    const rejected = seed.calls.filter(({ header }) => header.authorization === "Bearer first-token").length;
    expect(rejected).toBeLessThan(1_000);
  });

  test("stops retrying if the broker rejects every token", async () => {
    const seed = await serve(() => ({ status: 16, statusMessage: "Invalid token" }));
    let tokenCalls = 0;
    const error = await rejectionOf({ brokers: `http://127.0.0.1:${seed.port}`, token: () => `token-${++tokenCalls}` });
    expect(error).toMatchObject({ code: "UNAUTHENTICATED", retryable: false });
    expect(tokenCalls).toBe(2);
    const tokensOf = (rpc: string) =>
      seed.calls.filter((call) => call.rpc === rpc).map(({ header }) => header.authorization);
    const tokens = ["Bearer token-1", "Bearer token-2"];
    expect(tokensOf("TopicLookup")).toEqual(tokens);
    // The concurrent call is aborted when the lookup fails.
    expect(tokensOf("TopicPartitions").length).toBeLessThanOrEqual(tokens.length);
  });
});

test("preserves control characters in names, keys and attributes", async () => {
  const broker = await startBroker();
  onTestFinished(() => broker.close());
  const danube = connect({ brokers: broker.urls, onEvent: () => {} });
  onTestFinished(() => danube.close());
  const hostileText = 'a\r\nx-admin: 1\0\u001b[31m"\\é😀';
  const attributes = JSON.parse(`{"__proto__":"p","constructor":"c","":"empty"}`) as Record<string, string>;
  attributes[hostileText] = hostileText;
  const { send } = await danube.createProducer({ topic, name: hostileText });
  await send("x", { attributes, key: hostileText });
  const [message] = broker.messages(topic);
  expect(message).toMatchObject({ key: hostileText, producer: hostileText });
  expect(Object.entries(withoutGeneratedId(message?.attributes)).sort()).toEqual(Object.entries(attributes).sort());
  for (const options of [{ key: "\ud800" }, { attributes: { "\udc00": "x" } }, { attributes: { x: "\ud800" } }]) {
    await expect(send("x", options)).rejects.toThrow(TypeError);
  }
  await expect(danube.createProducer({ topic, name: "\ud800" })).rejects.toThrow(TypeError);
});
