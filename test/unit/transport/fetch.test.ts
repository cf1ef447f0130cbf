import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { type AddressInfo, createServer as createTcpServer, type Server, type Socket } from "node:net";
import { create, toBinary } from "@bufbuild/protobuf";
import { Code, ConnectError, createClient, type Interceptor } from "@connectrpc/connect";
import { afterEach, describe, expect, test, vi } from "vitest";
import {
  ConsumerService,
  MessageResponseSchema,
  ProducerService,
  StreamMessageSchema,
} from "../../../gen/danube/danube_api_pb.ts";
import { sendMessage } from "../../../gen/danube/danube_api_wire.ts";
import type { BrokerTransport } from "../../../src/transport/broker-transport.ts";
import type { CallFailure } from "../../../src/transport/call-failure.ts";
import type { ConnectTransport } from "../../../src/transport/connect/adapter.ts";
import { createFetchConnectTransport } from "../../../src/transport/fetch/intercepted.ts";
import { fetchTransport } from "../../../src/transport/fetch/transport.ts";
import { unaryBytes } from "../../support/unary-bytes.ts";

// Tests proxy responses with both the native call path and Connect.

const closing: (() => void)[] = [];

afterEach(() => {
  for (const close of closing.splice(0).reverse()) {
    close();
  }
});

/** The native transport and the Connect transport for one URL. */
interface Transports {
  native: BrokerTransport;
  connect: ConnectTransport;
  close(): void;
}

function open(url: string, interceptors: Interceptor[] = []): Transports {
  const native = fetchTransport(url, {});
  const connect = createFetchConnectTransport(url, { interceptors });
  const close = () => {
    native.close();
    connect.close();
  };
  closing.push(close);
  return { native, connect, close };
}

async function listening(server: Server): Promise<string> {
  await new Promise<void>((resolve) => void server.listen(0, "127.0.0.1", resolve));
  closing.push(() => void server.close());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Starts an HTTP/1.1 server and returns its URL. */
function serving(respond: (request: IncomingMessage, body: Buffer, response: ServerResponse) => void): Promise<string> {
  const server = createServer((request, response) => {
    const chunks: Buffer[] = [];
    request.on("data", (chunk) => chunks.push(chunk));
    request.on("end", () => respond(request, Buffer.concat(chunks), response));
  });
  closing.push(() => void server.closeAllConnections());
  return listening(server);
}

/** Starts a TCP server that calls `respond` when it first receives data, and returns its URL. */
function serveRaw(respond: (socket: Socket) => void): Promise<string> {
  return listening(
    createTcpServer((socket) => {
      socket.on("error", () => {});
      socket.once("data", () => respond(socket));
    }),
  );
}

const response = toBinary(MessageResponseSchema, create(MessageResponseSchema, { requestId: 7n }));
const message = Buffer.from([0, 0, 0, 0, response.length, ...response]);
const trailer = (text: string) => Buffer.concat([Buffer.from([0x80, 0, 0, 0, text.length]), Buffer.from(text)]);
const good = trailer("grpc-status:0\r\n");

interface FakeResponse {
  status?: number;
  header?: Record<string, string>;
  body?: (Uint8Array | string)[];
}

const serveResponse = ({ status = 200, header = {}, body = [] }: FakeResponse) =>
  serving((_request, _body, out) => {
    out.writeHead(status, { "content-type": "application/grpc-web+proto", ...header });
    out.end(Buffer.concat(body.map((piece) => Buffer.from(piece))));
  });

const request = Uint8Array.of(0, 0, 0, 0, 2, 8, 1);

/** Makes a call on the native call path. */
const short = ({ native }: Transports, header = new Headers(), timeoutMs = 10_000) =>
  unaryBytes(native, { rpc: sendMessage, request, header, timeoutMs });

/** Makes the same call through Connect and returns the encoded response. */
const long = async ({ connect }: Transports, header = new Headers(), timeoutMs = 10_000) => {
  const response = await createClient(ProducerService, connect).sendMessage(
    { requestId: 1n },
    { headers: header, timeoutMs },
  );
  return toBinary(MessageResponseSchema, response);
};

const failureOf = (call: Promise<unknown>) =>
  call.then(
    () => expect.unreachable("expected the call to fail"),
    (reason: CallFailure) => reason,
  );

describe.each([
  ["native calls", short],
  ["Connect calls", long],
])("%s", (_, call) => {
  test("sends a gRPC-Web request and reads a response that arrives byte by byte", async () => {
    const received: unknown[] = [];
    const url = await serving((request, body, out) => {
      const { "content-type": type, "x-grpc-web": web, "grpc-timeout": timeout, authorization } = request.headers;
      received.push([request.method, request.url, type, web, timeout, authorization, [...body]]);
      out.writeHead(200, { "content-type": "application/grpc-web+proto" });
      const bytes = [...message, ...good];
      const next = () => {
        const byte = bytes.shift();
        byte === undefined ? out.end() : out.write(Uint8Array.of(byte), () => setImmediate(next));
      };
      next();
    });
    const header = new Headers({ authorization: "Bearer x" });
    expect([...(await call(open(url), header))]).toEqual([...response]);
    const [, , , , , , body] = received[0] as [...unknown[], number[]];
    expect(received).toEqual([
      ["POST", sendMessage.path, "application/grpc-web+proto", "1", "10000m", "Bearer x", body],
    ]);
    expect(body).toEqual([...request]);
  });

  test.each<[name: string, answer: FakeResponse, status: Code, words: string, metadata: string]>([
    [
      "in the trailer",
      { header: { "x-a": "1" }, body: [trailer("grpc-message:not%20here\r\ngrpc-status:5\r\n")] },
      Code.NotFound,
      "not here",
      "5",
    ],
    [
      "in the trailer, after a message",
      { body: [message, trailer("grpc-status: 9\r\n")] },
      Code.FailedPrecondition,
      "",
      "9",
    ],
    ["in the headers", { header: { "grpc-status": "8", "grpc-message": "full" } }, Code.ResourceExhausted, "full", "8"],
    [
      "in the headers of an HTTP error",
      { status: 503, header: { "grpc-status": "14", "grpc-message": "upstream" } },
      Code.Unavailable,
      "upstream",
      "14",
    ],
  ])("reports a gRPC status %s", async (_name, response, status, message, code) => {
    const failure = await failureOf(call(open(await serveResponse(response))));
    expect(failure).toMatchObject({ name: "CallFailure", kind: "status", status, message });
    expect(failure.metadata?.get("grpc-status")).toBe(code);
  });

  test.each<[name: string, answer: FakeResponse, kind: string, words: RegExp]>([
    [
      "a truncated message",
      { body: [message.subarray(0, -1)] },
      "garbled",
      /has a truncated message; a proxy may have cut it off/,
    ],
    [
      "a truncated message prefix",
      { body: [message.subarray(0, 3)] },
      "garbled",
      /has a truncated message; a proxy may have cut it off/,
    ],
    [
      "a truncated trailer",
      { body: [message, good.subarray(0, -2)] },
      "garbled",
      /has a truncated trailer; a proxy may have cut it off/,
    ],
    ["no trailer", { body: [message] }, "lost", /ended without a status/],
    ["data after the trailer", { body: [message, good, message] }, "garbled", /has unexpected data after the trailer$/],
    [
      "an oversized message",
      { body: [[0, 255, 255, 255, 255]].map(Buffer.from) },
      "garbled",
      /a message of 4294967295 bytes/,
    ],
    ["an oversized trailer", { body: [[128, 0, 2, 0, 0]].map(Buffer.from) }, "garbled", /a trailer of 131072 bytes/],
    [
      "a compressed message",
      { body: [[1, 0, 0, 0, 0]].map(Buffer.from) },
      "garbled",
      /compressed, but compression was not requested/,
    ],
    ["invalid framing", { body: ["<html>"] }, "garbled", /not valid gRPC-Web: unknown frame flag 60/],
    [
      "a body after a grpc-status header",
      { header: { "grpc-status": "0" }, body: [message] },
      "garbled",
      /has a body, but its status is in the headers instead of the trailer/,
    ],
    ["two messages", { body: [message, message, good] }, "lost", /message/],
    ["no message", { body: [good] }, "lost", /message/],
    [
      "an unknown encoding",
      { header: { "grpc-encoding": "foo" }, body: [message, good] },
      "garbled",
      /the unsupported encoding "foo"/,
    ],
    [
      "an HTML body",
      { header: { "content-type": "text/html" }, body: ["<html>"] },
      "garbled",
      /with text\/html instead of gRPC-Web; check that the server is an Envoy proxy with the grpc_web filter/,
    ],
    [
      "the plain gRPC content type",
      { header: { "content-type": "application/grpc" }, body: [message] },
      "garbled",
      /with application\/grpc instead of gRPC-Web/,
    ],
    [
      "HTTP status 415",
      { status: 415, header: { "content-type": "text/plain" } },
      "garbled",
      /HTTP 415 instead of gRPC-Web/,
    ],
    ["HTTP status 404", { status: 404, header: { "content-type": "text/html" } }, "garbled", /HTTP 404/],
    ["a redirect", { status: 307, header: { location: "http://127.0.0.1:9/" } }, "garbled", /a redirect/],
  ])("rejects a response with %s", async (_name, response, kind, pattern) => {
    const failure = await failureOf(call(open(await serveResponse(response))));
    expect(failure).toMatchObject({ name: "CallFailure", kind, message: expect.stringMatching(pattern) });
  });

  test.each([
    [503, Code.Unavailable],
    [502, Code.Unavailable],
    [429, Code.Unavailable],
    [403, Code.PermissionDenied],
    [401, Code.Unauthenticated],
  ])("maps HTTP %d from a proxy to a gRPC status", async (status, code) => {
    const textResponse = { status, header: { "content-type": "text/plain", "content-length": "4" }, body: ["away"] };
    expect(await failureOf(call(open(await serveResponse(textResponse))))).toMatchObject({
      kind: "status",
      status: code,
      message: expect.stringMatching(
        `^http://127\\.0\\.0\\.1:\\d+ responded with HTTP ${status} \\(away\\) instead of gRPC-Web$`,
      ),
    });
  });

  test("attributes HTTP 413 to a proxy's size limit", async () => {
    const response = { status: 413, header: { "content-type": "text/html" }, body: ["<html>"] };
    expect(await failureOf(call(open(await serveResponse(response))))).toMatchObject({
      kind: "garbled",
      message: expect.stringMatching(/HTTP 413 .*; the request exceeds a proxy's size limit$/),
    });
  });

  test('reports a closed port or an unknown host as "unreachable"', async () => {
    const url = await serveRaw(() => {});
    closing.pop()?.();
    await new Promise((resolve) => setTimeout(resolve, 20));
    expect(await failureOf(call(open(url)))).toMatchObject({
      kind: "unreachable",
      message: expect.stringMatching(/ECONNREFUSED/),
    });
    expect(await failureOf(call(open("http://certificate.invalid")))).toMatchObject({ kind: "unreachable" });
  });

  test("explains that brokers require HTTP/2 if fetch connects directly to a broker", async () => {
    const url = await serveRaw((socket) => socket.end(Uint8Array.of(0, 0, 0, 4, 0, 0, 0, 0, 0)));
    const failure = await failureOf(call(open(url)));
    expect(failure).toMatchObject({ kind: "garbled", message: expect.stringMatching(/support only HTTP\/2/) });
  });

  test('reports a dropped connection as "lost" only if the server has responded before', async () => {
    let remainingResponses = 0;
    const url = await serving((request, _body, out) => {
      if (remainingResponses-- > 0) {
        out.writeHead(200, { "content-type": "application/grpc-web+proto" }).end(Buffer.concat([message, good]));
      } else {
        request.socket.destroy();
      }
    });
    const transport = open(url);
    expect(await failureOf(call(transport))).toMatchObject({
      kind: "silent",
      message: expect.stringMatching(/requires an Envoy proxy with gRPC-Web/),
    });
    remainingResponses = 1;
    await call(transport);
    expect(await failureOf(call(transport))).toMatchObject({
      kind: "lost",
      message: expect.stringMatching(/was lost/),
    });
  });

  test('reports an interrupted response as "lost"', async () => {
    const head =
      "HTTP/1.1 200 OK\r\ncontent-type: application/grpc-web+proto\r\ntransfer-encoding: chunked\r\n\r\n3\r\n\0\0\0\r\n";
    const url = await serveRaw((socket) => socket.end(head));
    expect(await failureOf(call(open(url)))).toMatchObject({
      kind: "lost",
      message: expect.stringMatching(/was interrupted/),
    });
  });

  test("fails a call when its timeout expires or the transport closes", async () => {
    const url = await serving((_request, _body, out) => {
      out.writeHead(200, { "content-type": "application/grpc-web+proto" }).write(message);
    });
    expect(await failureOf(call(open(url), new Headers(), 50))).toMatchObject({ kind: "deadline" });
    const transport = open(url);
    const transportFailure = failureOf(call(transport));
    await new Promise((resolve) => setTimeout(resolve, 50));
    transport.close();
    expect(await transportFailure).toMatchObject({
      kind: "lost",
      message: expect.stringMatching(/closed by the client/),
    });
    expect(await failureOf(call(transport))).toMatchObject({
      kind: "lost",
      message: expect.stringMatching(/closed by the client/),
    });
  });
});

test.each([
  [
    "a browser",
    { location: new URL("https://page.test") },
    /Failed to fetch.*console.*the server is unavailable, it is not an Envoy.*CORS.*page.test.*certificate/,
  ],
  [
    "a Worker",
    {},
    /Failed to fetch.*the server is unavailable, it is not an Envoy[^,]*, or its certificate is not trusted$/,
  ],
])("lists possible causes of an unexplained fetch error in %s", async (_, globals, message) => {
  vi.stubGlobal("fetch", () => Promise.reject(new TypeError("Failed to fetch")));
  for (const [name, value] of Object.entries(globals)) {
    vi.stubGlobal(name, value);
  }
  const failure = await failureOf(short(open("https://proxy.test"))).finally(() => vi.unstubAllGlobals());
  expect(failure).toMatchObject({ kind: "silent", message: expect.stringMatching(message) });
});

test("cancel() aborts the request without notifying the listener", async () => {
  const arrived = Promise.withResolvers<void>();
  const ended = Promise.withResolvers<void>();
  const url = await serving((request) => {
    request.socket.once("close", () => ended.resolve());
    arrived.resolve();
  });
  const events: unknown[] = [];
  const record = (event: unknown) => void events.push(event);
  const call = { rpc: sendMessage, request, header: new Headers(), timeoutMs: 10_000 };
  const running = open(url).native.unary(call, { onResponse: record, onFailure: record });
  await arrived.promise;
  running.cancel();
  await ended.promise;
  expect(events).toEqual([]);
});

test("interceptors see each call and its gRPC status", async () => {
  const seen: unknown[] = [];
  const interceptor: Interceptor = (next) => async (request) => {
    seen.push(request.method.name);
    return next(request).catch((reason: unknown) => {
      seen.push(reason instanceof ConnectError && Code[reason.code]);
      throw reason;
    });
  };
  const transport = open(await serveRaw((socket) => socket.destroy()), [interceptor]);
  expect(await failureOf(long(transport))).toMatchObject({ kind: "silent" });
  expect(seen).toEqual(["SendMessage", "Unavailable"]);
});

describe("server streams", () => {
  const bytes = toBinary(StreamMessageSchema, create(StreamMessageSchema, { requestId: 7n }));
  const message = Buffer.from([0, 0, 0, 0, bytes.length, ...bytes]);
  const received = async (url: string, signal?: AbortSignal) => {
    const ids: bigint[] = [];
    const failure = await (async () => {
      for await (const { requestId } of createClient(ConsumerService, open(url).connect).receiveMessages(
        {},
        { ...(signal && { signal }) },
      )) {
        ids.push(requestId);
      }
    })().catch((reason: unknown) => reason);
    return { ids, failure };
  };

  test("yields the received messages before reporting the stream's status", async () => {
    expect(await received(await serveResponse({ body: [message, message, good] }))).toEqual({
      ids: [7n, 7n],
      failure: undefined,
    });
    const status = await received(await serveResponse({ body: [message, trailer("grpc-status:14\r\n")] }));
    expect(status).toMatchObject({ ids: [7n], failure: { kind: "status", status: Code.Unavailable } });
    const cut = await received(await serveResponse({ body: [message, message.subarray(0, 6)] }));
    expect(cut).toMatchObject({ ids: [7n], failure: { kind: "garbled" } });
    const rejected = await received(await serveResponse({ status: 403, header: { "grpc-status": "7" } }));
    expect(rejected).toMatchObject({ ids: [], failure: { kind: "status", status: Code.PermissionDenied } });
  });

  test("stops yielding messages when the signal aborts", async () => {
    let ended: () => void;
    const finished = new Promise<void>((resolve) => {
      ended = resolve;
    });
    const url = await serving((request, _body, out) => {
      request.socket.once("close", () => ended());
      out.writeHead(200, { "content-type": "application/grpc-web+proto" }).write(message);
    });
    const controller = new AbortController();
    setTimeout(() => controller.abort(), 200);
    expect(await received(url, controller.signal)).toMatchObject({ ids: [7n], failure: { kind: "aborted" } });
    await finished;
  });
});
