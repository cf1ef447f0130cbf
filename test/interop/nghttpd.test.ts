import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import type { CallFailure } from "../../src/transport/call-failure.ts";
import type { TlsOptions } from "../../src/transport/transport-options.ts";
import { freePort, startProgram } from "../support/external-programs.ts";
import { digestOf, openSession, type ResponseSummary } from "./session.ts";

// Tests against nghttpd, the nghttp2 server, with HTTP/2 settings that brokers do not use.

const certificates = fileURLToPath(new URL("../support/certs", import.meta.url));
const read = (name: string) => readFileSync(join(certificates, name), "utf8");
const big = Buffer.alloc(3_000_000, "0123456789abc");
let documents: string;

beforeAll(() => {
  documents = mkdtempSync(join(tmpdir(), "danube-nghttpd-"));
  writeFileSync(join(documents, "big"), big);
  writeFileSync(join(documents, "small"), "hi");
});

afterAll(() => rmSync(documents, { recursive: true, force: true }));

async function serve(options: readonly string[], tls?: TlsOptions) {
  const port = await freePort();
  const keys = tls ? [join(certificates, "server.key"), join(certificates, "server.pem")] : [];
  const serverArgs = ["--address=127.0.0.1", `--htdocs=${documents}`, ...(tls ? [] : ["--no-tls"])];
  const server = await startProgram("nghttpd", [...serverArgs, ...options, String(port), ...keys], port);
  onTestFinished(server.end);
  const session = openSession(`${tls ? "https" : "http"}://127.0.0.1:${port}`, tls);
  onTestFinished(session.close);
  return session;
}

const trailer = "--trailer=grpc-status: 0";
const settings: Record<string, string[]> = {
  "default settings": [trailer],
  "20 concurrent streams, 16 KiB windows, padding, no HPACK table": [trailer, "-m20", "-w14", "-b100", "-c0"],
  "one concurrent stream, 1 KiB windows": [trailer, "-m1", "-w10"],
  "large windows, a small HPACK table, maximum padding": [trailer, "-w24", "-W24", "-c1", "-b255"],
  // No trailers here: with early responses, nghttpd ends the stream before it sends them.
  "early responses without content-length": ["--early-response", "--no-content-length"],
};

describe.each(Object.entries(settings))("%s", (_, options) => {
  test("completes 200 concurrent requests with responses of up to 3 MB", async () => {
    const { post } = await serve(options);
    const bodies = [0, 10, 200_000].map((size) => Buffer.alloc(size, "x"));
    const paths = ["/big", "/small", "/none"];
    const responses = await Promise.all(
      Array.from({ length: 200 }, (_, i) =>
        post(paths[i % 3] as string, { body: bodies[(i >> 2) % 3] as Uint8Array, slowMs: i % 30 === 0 ? 1 : 0 }),
      ),
    );
    const isExpected = (response: ResponseSummary, path: string | undefined) => {
      const expected = path === "/big" ? big : Buffer.from("hi");
      const body = path === "/none" ? response.status === "404" : response.digest === digestOf(expected);
      return body && response.trailer.join(": ") === (options.includes(trailer) ? "grpc-status: 0" : "");
    };
    expect(responses.filter((response, i) => !isExpected(response, paths[i % 3]))).toEqual([]);
  });
});

test("sends 100 concurrent request bodies that exceed the flow-control window", async () => {
  const { post } = await serve(["--echo-upload", "-w12", "-b20"]);
  const bodies = Array.from({ length: 100 }, (_, i) => Buffer.alloc((i * i * 37) % 400_000, `number ${i};`));
  const responses = await Promise.all(bodies.map((body) => post("/echo", { body })));
  expect(responses.map(({ bytes, digest }) => [bytes, digest])).toEqual(
    bodies.map((body) => [body.length, digestOf(body)]),
  );
});

test("a slow reader does not block other requests", async () => {
  const { post } = await serve([]);
  let read = false;
  const slow = post("/big", { slowMs: 10 }).finally(() => {
    read = true;
  });
  for (let i = 0; i < 50; i++) {
    expect((await post("/small")).bytes).toBe(2);
  }
  expect(read).toBe(false);
  expect((await slow).digest).toBe(digestOf(big));
});

describe("TLS", () => {
  const ca = read("ca.pem");

  test("negotiates h2 via ALPN", async () => {
    // nghttpd closes connections that do not negotiate h2.
    const { post } = await serve(["--trailer=grpc-status: 0"], { ca });
    const responses = await Promise.all(Array.from({ length: 50 }, (_, i) => post(i % 2 ? "/small" : "/big")));
    expect(responses.map(({ bytes }) => bytes)).toEqual(responses.map((_, i) => (i % 2 ? 2 : big.length)));
  });

  test("presents a client certificate if the server requires one", async () => {
    const certificate = { cert: read("client.pem"), key: read("client.key") };
    const { post } = await serve(["--verify-client"], { ca, ...certificate });
    expect((await post("/small")).bytes).toBe(2);
  });

  test("rejects a server certificate from another CA", async () => {
    const { post } = await serve([], { ca: read("other-ca.pem") });
    const failure = (await post("/small").catch((reason: unknown) => reason)) as CallFailure;
    expect(failure.kind).toBe("untrusted");
  });
});
