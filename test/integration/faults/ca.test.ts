import { execFile } from "node:child_process";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import type { ConnectOptions } from "@danube-messaging/client";
import { type EmbeddedBroker, startBroker } from "@danube-messaging/client/testing";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { pem } from "../../support/pem.ts";

// By default, the client trusts the CAs of its runtime. Each runtime configures them differently.

const path = (name: string) => fileURLToPath(new URL(`../../support/certs/${name}`, import.meta.url));
const child = fileURLToPath(new URL("./ca-child.ts", import.meta.url));
const runtime = "Deno" in globalThis ? "deno" : "Bun" in globalThis ? "bun" : "node";
const command = runtime === "deno" ? ["run", "-A", child] : [child];

/** Environment variables that add a CA, either as an extra certificate or through the system store. */
const stores: Record<typeof runtime, Record<string, string>[]> = {
  node: [{ NODE_EXTRA_CA_CERTS: path("ca.pem") }, { NODE_OPTIONS: "--use-system-ca", SSL_CERT_FILE: path("ca.pem") }],
  deno: [
    { NODE_EXTRA_CA_CERTS: path("ca.pem") },
    { DENO_CERT: path("ca.pem") },
    { DENO_TLS_CA_STORE: "system", SSL_CERT_FILE: path("ca.pem") },
  ],
  bun: [{ NODE_EXTRA_CA_CERTS: path("ca.pem") }, { SSL_CERT_FILE: path("ca.pem") }],
};

let broker: EmbeddedBroker;
/** A broker whose certificate was issued for a different host. */
let otherBroker: EmbeddedBroker;
beforeAll(async () => {
  broker = await startBroker({ tls: { cert: pem("server.pem"), key: pem("server.key") } });
  otherBroker = await startBroker({ tls: { cert: pem("client.pem"), key: pem("client.key") } });
});
afterAll(() => Promise.all([broker.close(), otherBroker.close()]));

async function runChild(
  env: Record<string, string>,
  options: Partial<ConnectOptions> = {},
  to = broker,
): Promise<string> {
  const transport = process.env["DANUBE_TEST_TRANSPORT"] ?? "auto";
  const args = [...command, JSON.stringify({ brokers: to.urls, transport, ...options })];
  const { stdout } = await promisify(execFile)(process.execPath, args, { env: { ...process.env, ...env } });
  return stdout.trim();
}

describe.each(stores[runtime].map((env) => [Object.keys(env).join(" with "), env] as const))("%s", (_, env) => {
  test("trusts the runtime's CAs by default", async () => {
    expect(await runChild(env)).toBe("ready");
  });

  test("does not trust the runtime's CAs when tls.ca is set", async () => {
    expect(await runChild(env, { tls: { ca: pem("other-ca.pem") } })).toMatch(/^PROTOCOL: .*certificate/i);
  });

  test("rejects a certificate for another host unless tls.serverName matches it", async () => {
    expect(await runChild(env, {}, otherBroker)).toMatch(/^PROTOCOL: .*(altname|does not match)/i);
    expect(await runChild(env, { tls: { serverName: "client.test" } }, otherBroker)).toBe("ready");
  });
});

test("rejects a certificate from an unknown CA", async () => {
  expect(await runChild({})).toMatch(/^PROTOCOL: .*certificate/i);
});

test("verifies certificates even with NODE_TLS_REJECT_UNAUTHORIZED=0", async () => {
  expect(await runChild({ NODE_TLS_REJECT_UNAUTHORIZED: "0" })).toMatch(/^PROTOCOL: .*certificate/i);
});
