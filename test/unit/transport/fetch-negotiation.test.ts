import { afterEach, describe, expect, test, vi } from "vitest";
import { sendMessage } from "../../../gen/danube/danube_api_wire.ts";

// Emulates Deno's `fetch`. test/integration/faults/direct-fetch.test.ts uses the real runtimes.

type Reply = () => Response;

const message = [0, 0, 0, 0, 2, 8, 1];
const respond =
  (type: string, body: number[], headers = {}): Reply =>
  () =>
    new Response(Uint8Array.from(body), { headers: { "content-type": type, ...headers } });
const fail =
  (text: string): Reply =>
  () => {
    throw new TypeError("fetch failed", { cause: new Error(text) });
  };
const grpc = respond("application/grpc", message);
const web = respond("application/grpc-web", [
  ...message,
  0x80,
  0,
  0,
  0,
  15,
  ...new TextEncoder().encode("grpc-status:0\r\n"),
]);
const notHttp1 = fail("invalid HTTP version parsed");
const cut = fail("connection reset");

afterEach(() => void vi.unstubAllGlobals());

describe.each(["create", "createIntercepted"] as const)("fetch negotiation (%s)", (variant) => {
  async function setUp(replies: Reply[], url = "http://broker.test") {
    const calls: string[] = [];
    const pools = new Set<object>();
    vi.resetModules();
    vi.stubGlobal("Deno", {
      createHttpClient(options: object) {
        const pool = { ...options, close: (): void => void pools.delete(pool) };
        pools.add(pool);
        return pool;
      },
    });
    vi.stubGlobal("fetch", async (target: string, { client }: { client?: { http1?: boolean } }) => {
      calls.push(`${client?.http1 === false ? "h2" : client ? "private web" : "web"} ${target.split("/").at(-1)}`);
      return replies.shift()?.();
    });
    const { fetchWithConnect } = await import("../../../src/transport/tables/with-connect.ts");
    const { streamingFetchTransport } = await import("../../../src/transport/fetch/stream.ts");
    /** Sends a message on a new transport, and resolves to "ok" or the kind of failure. */
    async function send(isReplacement = false): Promise<string> {
      const transport = fetchWithConnect(streamingFetchTransport)[variant]?.(url, { isReplacement });
      const result = await new Promise<string>((resolve) => {
        transport?.unary(
          { rpc: sendMessage, request: new Uint8Array(5), header: [], timeoutMs: 5_000 },
          { onResponse: () => resolve("ok"), onFailure: ({ kind }) => resolve(kind) },
        );
      });
      transport?.close();
      expect(pools.size).toBe(0);
      return result;
    }
    return { calls, send };
  }

  test("needs one request for a gRPC-Web proxy", async () => {
    const { calls, send } = await setUp([web]);
    expect(await send()).toBe("ok");
    expect(calls).toEqual(["web SendMessage"]);
  });

  test("leaves the global pool only after a failure", async () => {
    const { calls, send } = await setUp([web, web]);
    expect([await send(), await send(true)]).toEqual(["ok", "ok"]);
    expect(calls).toEqual(["web SendMessage", "private web SendMessage"]);
  });

  test("remembers HTTP/2 until another server takes over the address", async () => {
    const { calls, send } = await setUp([notHttp1, grpc, grpc, grpc, cut, web]);
    expect([await send(), await send(), await send(), await send()]).toEqual(["ok", "ok", "silent", "ok"]);
    expect(calls).toEqual(["web SendMessage", "h2 HealthCheck", ...Array(3).fill("h2 SendMessage"), "web SendMessage"]);
  });

  test("does not repeat a message that a TLS broker processed as gRPC", async () => {
    const { calls, send } = await setUp([grpc], "https://broker.test");
    expect(await send()).toBe("ok");
    expect(calls).toHaveLength(1);
  });

  test("moves to HTTP/2, without repeating the message, if a proxy forwards HTTP/1.1 to a broker", async () => {
    const { calls, send } = await setUp([grpc, grpc, grpc]);
    expect([await send(), await send()]).toEqual(["ok", "ok"]);
    expect(calls).toEqual(["web SendMessage", "h2 HealthCheck", "h2 SendMessage"]);
  });

  test("keeps gRPC-Web after a cut connection to a proxy that also supports gRPC", async () => {
    const { calls, send } = await setUp([cut, grpc, web, web]);
    expect([await send(), await send()]).toEqual(["silent", "ok"]);
    expect(calls).toEqual(["web SendMessage", "h2 HealthCheck", "web HealthCheck", "web SendMessage"]);
  });

  test("does not repeat a message that may have arrived", async () => {
    const { calls, send } = await setUp([cut, grpc, cut]);
    expect(await send()).toBe("lost");
    expect(calls).not.toContain("h2 SendMessage");
  });

  test("does not keep HTTP/2 without a gRPC response", async () => {
    const { calls, send } = await setUp([notHttp1, respond("text/html", []), web]);
    expect([await send(), await send()]).toEqual(["garbled", "ok"]);
    expect(calls.at(-1)).toBe("web SendMessage");
  });

  test("reports a transient failure if the broker stops before the probe", async () => {
    const { send } = await setUp([notHttp1, fail("ECONNREFUSED")]);
    expect(await send()).toBe("unreachable");
  });

  test("reports a transient failure if the response to the probe ends within a frame", async () => {
    const { send } = await setUp([notHttp1, fail("bytes remaining on stream")]);
    expect(await send()).toBe("silent");
  });

  test.each([
    ["no message", respond("application/grpc", []), "lost"],
    ["a truncated message", respond("application/grpc", message.slice(0, -1)), "lost"],
    ["two messages", respond("application/grpc", [...message, ...message]), "lost"],
    ["a status in the headers", respond("application/grpc", [], { "grpc-status": "5" }), "status"],
    ["no gRPC-Web trailer", respond("application/grpc-web", message), "lost"],
  ])("fails a call whose response has %s", async (_, reply, kind) => {
    const { send } = await setUp([notHttp1, grpc, reply]);
    expect(await send()).toBe(kind);
  });
});
