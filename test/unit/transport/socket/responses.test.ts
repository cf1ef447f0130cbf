// Reproduces responses of the gRPC conformance runner (the conformance suite), which is not always available.
import { createServer, type Http2Server, type OutgoingHttpHeaders, type ServerHttp2Stream } from "node:http2";
import type { AddressInfo } from "node:net";
import { create, toBinary } from "@bufbuild/protobuf";
import { Code, createClient } from "@connectrpc/connect";
import { afterEach, describe, expect, test } from "vitest";
import {
  ConsumerService,
  ProducerService,
  type StreamMessage,
  StreamMessageSchema,
} from "../../../../gen/danube/danube_api_pb.ts";
import { CallFailure } from "../../../../src/transport/call-failure.ts";
import type { ConnectTransport } from "../../../../src/transport/connect/adapter.ts";
import { dialNode } from "../../../../src/transport/dial/node.ts";
import { socketConnect } from "../../../../src/transport/socket/intercepted.ts";

interface FakeResponse {
  header?: OutgoingHttpHeaders;
  body?: Uint8Array[];
  /** Default: none are sent. */
  trailer?: OutgoingHttpHeaders;
}

let server: Http2Server | undefined;
let transport: ConnectTransport | undefined;

afterEach(() => {
  transport?.close();
  server?.close();
});

/** Creates a transport to a server that returns the same response to every call. */
async function clientOf({ header, body = [], trailer }: FakeResponse): Promise<ConnectTransport> {
  server = createServer();
  server.on("stream", (stream: ServerHttp2Stream) => {
    stream.on("error", () => {});
    const waitForTrailers = trailer !== undefined;
    stream.respond({ ":status": 200, "content-type": "application/grpc", ...header }, { waitForTrailers });
    stream.once("wantTrailers", () => stream.sendTrailers(trailer ?? {}));
    for (const piece of body) {
      stream.write(piece);
    }
    stream.end();
  });
  const { port } = await new Promise<AddressInfo>((resolve) => {
    server?.listen(0, "127.0.0.1", () => resolve(server?.address() as AddressInfo));
  });
  transport = socketConnect(dialNode)(`http://127.0.0.1:${port}`, {});
  return transport;
}

/** Returns the messages of a stream and its failure, if any. */
async function streamed(response: FakeResponse): Promise<{ messages: StreamMessage[]; failure: unknown }> {
  const messages: StreamMessage[] = [];
  try {
    for await (const message of createClient(ConsumerService, await clientOf(response)).receiveMessages({})) {
      messages.push(message);
    }
    return { messages, failure: undefined };
  } catch (failure) {
    return { messages, failure };
  }
}

/** Returns the failure of a unary call. */
async function failureOf(response: FakeResponse): Promise<CallFailure> {
  const failure: unknown = await createClient(ProducerService, await clientOf(response))
    .sendMessage({})
    .catch((reason: unknown) => reason);
  expect(failure).toBeInstanceOf(CallFailure);
  return failure as CallFailure;
}

const bytes = toBinary(StreamMessageSchema, create(StreamMessageSchema, { requestId: 7n, payload: new Uint8Array(9) }));
const message = Uint8Array.of(0, 0, 0, 0, bytes.length, ...bytes);
const empty = new Uint8Array(5);
const ok = { "grpc-status": "0" };

describe("a truncated message", () => {
  const cuts: [name: string, body: Uint8Array[]][] = [
    ["in its body", [message, message.subarray(0, -1)]],
    ["in its prefix", [message, message.subarray(0, 3)]],
    ["after its prefix", [message, message.subarray(0, 5)]],
  ];

  test.each(cuts)('fails a stream as "garbled" if a message is truncated %s', async (_, body) => {
    const { messages, failure } = await streamed({ body, trailer: ok });
    expect(messages.map(({ requestId }) => requestId)).toEqual([7n]);
    expect(failure).toMatchObject({ name: "CallFailure", kind: "garbled" });
  });

  test.each(cuts)("reports the broker's error status if a message is truncated %s", async (_, body) => {
    const { failure } = await streamed({ body, trailer: { "grpc-status": "14", "grpc-message": "going" } });
    expect(failure).toMatchObject({ kind: "status", status: Code.Unavailable, message: "going" });
  });

  test.each(cuts)('fails a stream as "lost" if there is no status and a message is truncated %s', async (_, body) => {
    expect((await streamed({ body })).failure).toMatchObject({ kind: "lost" });
  });

  test('fails a unary call as "garbled" if its message is truncated', async () => {
    expect(await failureOf({ body: [empty.subarray(0, 4)], trailer: ok })).toMatchObject({ kind: "garbled" });
  });
});

test("reassembles messages that are split across frames at any offset", async () => {
  const body = [...message, ...message].map((byte) => Uint8Array.of(byte));
  const { messages, failure } = await streamed({ body, trailer: ok });
  expect(failure).toBeUndefined();
  expect(messages.map(({ requestId }) => requestId)).toEqual([7n, 7n]);
});

describe("unary responses", () => {
  test("merges headers and trailers into the metadata of an error", async () => {
    const failure = await failureOf({
      header: { "x-header": ["a", "b"] },
      trailer: { "grpc-status": 9, "x-trailer": "c" },
    });
    expect(failure).toMatchObject({ kind: "status", status: Code.FailedPrecondition });
    expect([failure.metadata?.get("x-header"), failure.metadata?.get("x-trailer")]).toEqual(["a, b", "c"]);
  });

  test.each<[name: string, answer: FakeResponse, code: Code]>([
    ["two messages", { body: [empty, empty], trailer: ok }, Code.Unimplemented],
    ["no message", { trailer: ok }, Code.Unimplemented],
    ["no status", { body: [empty] }, Code.Internal],
    ["a body after a grpc-status header", { header: { "grpc-status": 9 }, body: [empty] }, Code.Unknown],
    ["HTTP status 400", { header: { ":status": 400 } }, Code.Internal],
    ["an unexpected content type", { header: { "content-type": "image/jpeg" } }, Code.Unknown],
    ["an unknown encoding", { header: { "grpc-encoding": "foo" }, body: [empty] }, Code.Internal],
  ])("fails with a client-side error if the response has %s", async (_, response, code) => {
    const failure = await failureOf(response);
    expect(failure.kind).not.toBe("status");
    expect(failure.cause).toMatchObject({ name: "ConnectError", code });
  });
});
