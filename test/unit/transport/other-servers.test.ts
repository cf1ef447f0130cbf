import { once } from "node:events";
import { createServer as createHttpServer } from "node:http";
import { constants, createServer, type ServerHttp2Stream } from "node:http2";
import type { AddressInfo, Server } from "node:net";
import { createServer as createTlsServer } from "node:tls";
import type { Interceptor } from "@connectrpc/connect";
import { describe, expect, onTestFinished, test } from "vitest";
import { type ConnectOptions, connect } from "../../../src/entries/main.ts";
import { pem } from "../../support/pem.ts";

// Covers responses that gRPC allows from proxies and other servers.

const empty = Buffer.alloc(5);

function respond(stream: ServerHttp2Stream, header = {}, status = "0"): void {
  stream.respond({ "content-type": "application/grpc", ...header }, { waitForTrailers: true });
  stream.on("wantTrailers", () => stream.sendTrailers({ "grpc-status": status })).end(empty);
}

const serving = (serve: (stream: ServerHttp2Stream) => void) =>
  createServer().on("stream", (stream: ServerHttp2Stream) => serve(stream.on("error", () => {}).resume()));

describe.each<[string, Interceptor[]]>([
  ["without", []],
  ["with", [(next) => next]],
])("%s interceptors", (_, interceptors) => {
  async function callServer(server: Server, options: Partial<ConnectOptions> = {}): Promise<unknown> {
    await once(server.listen(0, "127.0.0.1"), "listening");
    onTestFinished(() => void server.close());
    await using danube = connect({
      brokers: `127.0.0.1:${(server.address() as AddressInfo).port}`,
      interceptors,
      ...options,
    });
    return await danube.ready().then(
      () => "answered",
      (error) => error,
    );
  }

  test.each([
    { "grpc-encoding": "gzip" },
    { "content-type": "application/grpc+protobuf" },
    { "content-type": "application/grpc; charset=utf-8" },
  ])("accepts the response header %j", async (header) => {
    expect(await callServer(serving((stream) => respond(stream, header)))).toBe("answered");
  });

  test("maps an unrecognized gRPC status code to UNKNOWN", async () => {
    expect(await callServer(serving((stream) => respond(stream, {}, "99")))).toMatchObject({
      cause: { cause: { status: 2 } },
    });
  });

  test.each([
    ["INADEQUATE_SECURITY", "PERMISSION_DENIED"],
    ["ENHANCE_YOUR_CALM", "UNAVAILABLE"],
    ["CANCEL", "UNAVAILABLE"],
  ] as const)("maps RST_STREAM with %s to %s", async (name, code) => {
    expect(await callServer(serving((stream) => stream.close(constants[`NGHTTP2_${name}`])))).toMatchObject({ code });
  });

  test("sends grpc-timeout directly after the pseudo-headers", async () => {
    let first: string | undefined;
    await callServer(
      serving(respond).on("stream", (_, header) => (first = Object.keys(header).find((name) => name[0] !== ":"))),
    );
    expect(first).toBe("grpc-timeout");
  });

  test.each([
    ["0", "0", "answered"],
    ["0", "7", "PERMISSION_DENIED"],
    ["7", "7", "PERMISSION_DENIED"],
  ])("uses the gRPC-Web trailer status (header status %s, trailer status %s)", async (first, last, result) => {
    const server = createHttpServer((_, response) => {
      response.writeHead(200, { "content-type": "application/grpc-web+proto", "grpc-status": first });
      response.end(Buffer.concat([empty, Buffer.of(0x80, 0, 0, 0, 15), Buffer.from(`grpc-status:${last}\r\n`)]));
    });
    const actual = await callServer(server, { transport: "fetch" });
    expect(Object(actual).code ?? actual).toBe(result);
  });

  test("mentions ALPN in the error if a TLS server does not respond with HTTP/2", async () => {
    const server = createTlsServer({ cert: pem("server.pem"), key: pem("server.key") }, (socket) =>
      socket
        .on("error", () => {})
        .resume()
        .end("HTTP/1.1 400 Bad Request\r\n\r\n"),
    );
    expect(await callServer(server, { tls: { ca: pem("ca.pem") } })).toMatchObject({
      code: "PROTOCOL",
      message: expect.stringContaining("ALPN"),
    });
  });
});
