import { createPrivateKey } from "node:crypto";
import { readFileSync } from "node:fs";
import type { ConnectOptions, Danube, DanubeError, DanubeEvent, TlsOptions, TlsSource } from "@danube-messaging/client";
import { type EmbeddedBroker, startBroker } from "@danube-messaging/client/testing";
import { describe, expect, onTestFinished, test } from "vitest";
import { freePort } from "../../support/external-programs.ts";
import { pem } from "../../support/pem.ts";
import { refusingPort } from "../../support/refusing-port.ts";
import { connect } from "./connect.ts";

// Certificates that are rotated at runtime, loaded asynchronously, encrypted or invalid.

const identity = (name: string) => ({ cert: pem(`${name}.pem`), key: pem(`${name}.key`) });
const ca = pem("ca.pem");
const otherCa = pem("other-ca.pem");
const topic = "/default/certificates";

type ServerTls = { cert: string; key: string; ca?: string };

async function serve(tls: ServerTls, previousPort?: number): Promise<EmbeddedBroker & { port: number }> {
  const port = previousPort ?? (await freePort());
  const broker = await startBroker({ tls, port });
  onTestFinished(() => broker.close());
  return { ...broker, port };
}

/** Creates a client that records its warning codes. */
function client(options: ConnectOptions): Danube & { warnings: string[] } {
  const warnings: string[] = [];
  const onEvent = (event: DanubeEvent) => void (event.type === "warning" && warnings.push(event.code));
  const danube = connect({ backoff: { maxMs: 200 }, onEvent, ...options });
  onTestFinished(() => danube.close({ timeoutMs: 0 }));
  return { ...danube, warnings };
}

const rejectionOf = (promise: Promise<unknown>): Promise<DanubeError> =>
  promise.then(
    () => {
      throw new Error("expected a rejection");
    },
    (reason) => reason,
  );

describe("CA rotation", () => {
  let file = ca;
  const mutable: { ca: string } = { ca };
  const variants: [how: string, tls: TlsSource][] = [
    ["a mutated tls object", mutable],
    ["a tls.ca function", { ca: () => file }],
    ["an async tls.ca function", { ca: async () => file }],
    ["a tls function", () => ({ ca: file })],
    ["an async tls function", async () => ({ ca: [file] })],
  ];
  test.each(variants)("picks up a new CA from %s on reconnect", async (_, tls) => {
    file = mutable.ca = ca;
    const before = await serve(identity("server"));
    const danube = client({ brokers: before.urls, tls });
    const { send } = await danube.createProducer({ topic });
    await send("before");
    file = mutable.ca = otherCa;
    // The existing connection stays open.
    await send("the same connection");
    expect(danube.status().counters.disconnected).toBe(0);
    await before.close();
    const after = await serve(identity("other-server"), before.port);
    await send("after");
    expect(after.messages(topic).map(({ text }) => text)).toEqual(["after"]);
    expect(danube.warnings).not.toContain("BROKER_UNTRUSTED");
  });
});

describe("an untrusted broker", () => {
  test.each([
    ["presents an expired certificate", identity("expired")],
    ["presents a certificate from an unknown CA", identity("other-server")],
    ["requires a client certificate", { ...identity("server"), ca }],
  ])("warns and keeps messages queued if a previously trusted broker %s", async (_, tls) => {
    const before = await serve(identity("server"));
    const danube = client({ brokers: before.urls, tls: { ca } });
    const { send } = await danube.createProducer({ topic });
    await send("before");
    await before.close();
    const invalidServer = await serve(tls, before.port);
    const sending = Promise.all(Array.from({ length: 5 }, (_, i) => send(`${i}`)));
    await expect.poll(() => danube.warnings, { timeout: 10_000 }).toContain("BROKER_UNTRUSTED");
    expect(await rejectionOf(danube.ready())).toMatchObject({ code: "UNAVAILABLE", retryable: true });
    const late = await rejectionOf(send("has no time", { timeoutMs: 300 }));
    expect(late).toMatchObject({ code: "TIMEOUT", outcome: "not-sent" });
    expect(late.message).toMatch(/certificate|alert/i);
    await invalidServer.close();
    const validServer = await serve(identity("server"), before.port);
    await sending;
    expect(validServer.messages(topic).map(({ text }) => text)).toEqual(["0", "1", "2", "3", "4"]);
  });

  test("fails immediately if the certificate is invalid on the first connection", async () => {
    const broker = await serve(identity("expired"));
    const danube = client({ brokers: broker.urls, tls: { ca } });
    const error = await rejectionOf(danube.createProducer({ topic }));
    expect(error).toMatchObject({ code: "PROTOCOL", retryable: false });
    // Deno does not report why the certificate is invalid.
    expect(error.message).toMatch(/certificate/i);
    expect(danube.warnings).toEqual([]);
  });

  test.each(["secureconnect.test", "refused.test", "genetics.test", "somehost"])(
    "fails immediately if the certificate is not for %s, whose name resembles a network error",
    async (serverName) => {
      const broker = await serve(identity("server"));
      const danube = client({ brokers: broker.urls, tls: { ca, serverName } });
      const error = await rejectionOf(danube.createProducer({ topic }));
      expect(error).toMatchObject({ code: "PROTOCOL", message: expect.stringContaining(serverName) });
    },
  );

  test("suggests tls.ca if the certificate is from an unknown CA", async () => {
    const broker = await serve(identity("server"));
    for (const tls of [undefined, { ca: otherCa }]) {
      const error = await rejectionOf(client({ brokers: broker.urls, tls }).createProducer({ topic }));
      expect(error.message).toContain('add the CA certificate to "tls.ca"');
    }
  });
});

describe("client certificates", () => {
  const clientIdentity = identity("client");
  const secret = createPrivateKey(clientIdentity.key);
  const locked = (type: "pkcs8" | "sec1") =>
    secret.export({ type, format: "pem", cipher: "aes-256-cbc", passphrase: "s3cr3t" }) as string;

  test.each([
    ["PKCS #8", clientIdentity.key, undefined],
    ["SEC 1", secret.export({ type: "sec1", format: "pem" }) as string, undefined],
    ["encrypted PKCS #8", locked("pkcs8"), "s3cr3t"],
    ["encrypted SEC 1", locked("sec1"), "s3cr3t"],
  ])("authenticates with a private key in %s format", async (_, key, passphrase) => {
    const broker = await serve({ ...identity("server"), ca });
    const danube = client({ brokers: broker.urls, tls: { ca, cert: clientIdentity.cert, key, passphrase } });
    await (await danube.createProducer({ topic })).send("x");
  });

  test("accepts a function for every TLS setting", async () => {
    const broker = await serve({ ...identity("server"), ca });
    const calls: string[] = [];
    const trackedSource = (name: string, value: string) => () => {
      calls.push(name);
      return value;
    };
    const tls = {
      ca: trackedSource("ca", ca),
      cert: trackedSource("cert", clientIdentity.cert),
      key: async () => trackedSource("key", locked("pkcs8"))(),
      passphrase: trackedSource("passphrase", "s3cr3t"),
      serverName: trackedSource("serverName", "broker.test"),
    };
    const danube = client({ brokers: broker.urls, tls });
    expect(calls).toEqual([]);
    const { send } = await danube.createProducer({ topic });
    await send("x");
    expect(calls.sort()).toEqual(["ca", "cert", "key", "passphrase", "serverName"]);
  });
});

describe("functions in the tls option", () => {
  const faultySources: [what: string, tls: TlsSource, words: RegExp][] = [
    ["throws", { ca: fail }, /the function "tls.ca" failed/],
    ["rejects", async () => fail(), /the function "tls" failed/],
    ["hangs", { ca: () => new Promise(() => {}) }, /a function in "tls" timed out after/],
    ["cannot read its file", { ca: () => readFileSync("/nowhere/ca.pem") }, /"tls.ca" failed \(ENOENT\)/],
  ];
  function fail(): never {
    throw new Error("the token s3cr3t is refused");
  }

  test.each(faultySources)("retries until the timeout if a TLS callback %s", async (_, tls, pattern) => {
    const broker = await serve(identity("server"));
    const danube = client({ brokers: broker.urls, tls, createTimeoutMs: 2_000 });
    const error = await rejectionOf(danube.createProducer({ topic }));
    expect(error).toMatchObject({ code: "TIMEOUT", retryable: true });
    expect(error.message).toMatch(pattern);
    expect(error.message).not.toContain("s3cr3t");
  });

  test.each<[what: string, tls: TlsSource, words: RegExp]>([
    ["a file path", { ca: () => "/etc/danube/ca.pem" }, /"tls.ca" must be PEM data/],
    ["an undefined CA", { ca: () => undefined as never }, /"tls.ca" must return a setting, received undefined/],
    ["undefined", () => undefined as never, /"tls" must return a setting, received undefined/],
    ["a number", () => 5 as never, /"tls" must be an object/],
    ["a misspelt setting", () => ({ CA: ca }) as never, /unknown property "CA" in "tls"/],
    ["a certificate without its key", () => ({ ca, cert: pem("client.pem") }), /must be set together/],
    ["a mismatched key", () => ({ ca, cert: pem("client.pem"), key: pem("server.key") }), /does not match "tls.cert"/],
  ])("fails immediately with PROTOCOL if a TLS callback returns %s", async (_, tls, pattern) => {
    const broker = await serve(identity("server"));
    const danube = client({ brokers: broker.urls, tls });
    const error = await rejectionOf(danube.createProducer({ topic }));
    expect(error).toMatchObject({ code: "PROTOCOL", retryable: false });
    expect(error.message).toMatch(pattern);
  });

  test("resumes sending after a TLS callback fails temporarily", async () => {
    const broker = await serve(identity("server"));
    let isUnavailable = false;
    const danube = client({ brokers: broker.urls, tls: { ca: () => (isUnavailable ? fail() : ca) } });
    const { send } = await danube.createProducer({ topic });
    isUnavailable = true;
    await broker.kill(0);
    await broker.restart(0);
    const sending = rejectionOf(send("x", { timeoutMs: 2_000 }));
    expect((await sending).message).toContain('"tls.ca" failed');
    isUnavailable = false;
    const { port } = broker;
    await broker.close();
    await serve(identity("server"), port);
    await send("y");
  });
});

test("passes the current TLS settings to each new custom transport", async () => {
  let file = ca;
  const seenOptions: unknown[] = [];
  const controller = new AbortController();
  const danube = client({
    brokers: `https://127.0.0.1:${await refusingPort()}`,
    tls: { ca: async () => file },
    transport(_, { tls }) {
      const tlsOptions: TlsOptions | undefined = tls;
      if (seenOptions.push(tlsOptions) === 2) {
        controller.abort();
      }
      file = otherCa;
      const unary = () => Promise.reject(new Error("no connection"));
      return { unary, stream: unary };
    },
  });
  await rejectionOf(danube.createProducer({ topic, signal: controller.signal }));
  // No undefined properties, because a transport may spread these settings over its defaults.
  expect(seenOptions.slice(0, 2)).toStrictEqual([{ ca }, { ca: otherCa }]);
});
