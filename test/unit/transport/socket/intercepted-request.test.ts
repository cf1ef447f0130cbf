import { inspect } from "node:util";
import { create, fromBinary, isMessage, toBinary } from "@bufbuild/protobuf";
import type { Interceptor, UnaryRequest } from "@connectrpc/connect";
import { expect, onTestFinished, test } from "vitest";
import { type StreamMessage, StreamMessageSchema } from "../../../../gen/danube/danube_api_pb.ts";
import { sendMessage } from "../../../../gen/danube/danube_api_wire.ts";
import { frameMessage } from "../../../../src/transport/grpc/messages.ts";
import { createDecoder } from "../../../../src/transport/http2/hpack/decoder.ts";
import { interceptedSocket } from "../../../../src/transport/socket/intercepted.ts";
import { data, good, HEADERS, headers, ok, RST_STREAM, settings } from "../../../support/http2-frames.ts";
import { fakePeer, turn } from "./fake-peer.ts";
import { message as reply } from "./test-unary.ts";

type Request = UnaryRequest<typeof StreamMessageSchema>;

const withPayload = (byte: number) => create(StreamMessageSchema, { payload: Uint8Array.of(byte) });

/** Starts a send whose payload is the byte 1, through an interceptor that forwards what `change` returns. */
function start(change: (request: Request) => object, producerName = "") {
  const peer = fakePeer();
  const interceptor: Interceptor = (next) => (request) => next(change(request as Request) as Request);
  const transport = interceptedSocket(peer.dial)("http://broker:1", { interceptors: [interceptor] });
  onTestFinished(() => transport.close());
  const buffer = frameMessage(toBinary(StreamMessageSchema, { ...withPayload(1), producerName }));
  const results: unknown[] = [];
  const listener = { onResponse: () => results.push("answered"), onFailure: () => results.push("failed") };
  const send = () => transport.unary({ rpc: sendMessage, request: buffer, header: [], timeoutMs: 60_000 }, listener);
  return { call: send(), send, buffer, results, line: peer.accept() };
}

async function sentPayloads({ line }: ReturnType<typeof start>): Promise<number[]> {
  await turn();
  const bodies = line.frames().filter(({ id, type }) => id > 0 && type === 0);
  return bodies.flatMap(({ payload }) => [...fromBinary(StreamMessageSchema, payload.subarray(5)).payload]);
}

/** Returns a change that modifies the request itself. */
const inPlace = (modify: (request: Request) => unknown) => (request: Request) => {
  modify(request);
  return request;
};

test.each<[string, (request: Request) => object, number]>([
  ["passes the request on", (request) => request, 1],
  ["copies the request", (request) => ({ ...request }), 1],
  ["wraps the request in a proxy", (request) => new Proxy(request, {}), 1],
  ["derives an object from the request", (request) => Object.create(request), 1],
  ["freezes the request", (request) => Object.freeze(request), 1],
  ["replaces the message in a copy", (request) => ({ ...request, message: withPayload(2) }), 2],
  ["assigns a message", (request) => Object.assign(request, { message: withPayload(2) }), 2],
  ["assigns a message to a proxy", (request) => Object.assign(new Proxy(request, {}), { message: withPayload(2) }), 2],
  ["assigns to a derived object", (request) => Object.assign(Object.create(request), { message: withPayload(2) }), 2],
  [
    "discards such an object",
    inPlace((request) => Object.assign(Object.create(request), { message: withPayload(2) })),
    1,
  ],
  [
    "replaces the message in a proxy",
    (request) =>
      new Proxy(request, {
        get: (target, name) => (name === "message" ? withPayload(2) : target[name as keyof Request]),
      }),
    2,
  ],
  ["redefines the message", (request) => Object.defineProperty(request, "message", { value: withPayload(2) }), 2],
  ["changes a field", inPlace(({ message }) => Object.assign(message, { payload: Uint8Array.of(2) })), 2],
  ["changes the payload's bytes", inPlace(({ message }) => message.payload.fill(2)), 2],
])("sends the right message if an interceptor %s", async (_, change, payload) => {
  expect(await sentPayloads(start(change))).toEqual([payload]);
});

test("a request is a plain object with a protobuf-es message, which outlives the caller's buffer", async () => {
  let seen!: Request;
  const { line, buffer, results } = start(inPlace((request) => (seen = request)));
  await turn();
  line.send(headers(1, ok), data(1, reply), headers(1, good, true));
  await turn();
  expect(results).toEqual(["answered"]);
  buffer.fill(0);
  expect(isMessage(seen.message, StreamMessageSchema)).toBe(true);
  expect(seen.message).toEqual<StreamMessage>(withPayload(1));
  expect(seen.message.payload.buffer.byteLength).toBe(buffer.length);
  expect(seen.message).toBe(seen.message);
  expect(seen.signal.aborted).toBe(true);
  expect(Object.getPrototypeOf(seen)).toBe(Object.prototype);
  expect(Reflect.ownKeys({ ...seen }).sort()).toEqual(
    "contextValues header message method requestMethod service signal stream url".split(" "),
  );
  expect(inspect(seen)).toContain("payload: Uint8Array(1) [ 1 ]");
});

test.each([0, 5_000])("changing the payload after next() does not change a queued message (%d bytes)", async (size) => {
  let seen!: Request;
  const started = start(
    inPlace((request) => (seen = request)),
    "x".repeat(size),
  );
  await turn();
  started.line.send(settings([4, 0]));
  await sentPayloads(started);
  started.send();
  seen.message.payload.fill(2);
  started.line.send(settings([4, 10_000]));
  expect(await sentPayloads(started)).toEqual([1]);
});

test.each<[string, (request: Request, signal: AbortSignal) => object, "caller" | "interceptor"]>([
  ["an untouched request", (request) => request, "caller"],
  ["a copy", (request) => ({ ...request }), "caller"],
  ["a copy with another signal", (request, signal) => ({ ...request, signal }), "interceptor"],
  ["a request with an assigned signal", (request, signal) => Object.assign(request, { signal }), "interceptor"],
])("the signal of %s resets its stream", async (_, change, canceler) => {
  const controller = new AbortController();
  const { line, call } = start((request) => change(request, controller.signal));
  await turn();
  line.send(headers(1, ok));
  if (canceler === "caller") {
    call.cancel();
  } else {
    controller.abort();
  }
  await expect.poll(() => line.frames().some(({ type }) => type === RST_STREAM)).toBe(true);
});

test("an error status does not reset the stream that it has ended", async () => {
  const { line, results } = start((request) => request);
  await turn();
  line.send(headers(1, [...ok, "grpc-status", "5"], true));
  await turn();
  await turn();
  expect(results).toEqual(["failed"]);
  expect(line.frames().map(({ type }) => type)).not.toContain(RST_STREAM);
});

test("each call has the headers that its interceptor has set", async () => {
  const agents = ["a", "a", "b"];
  let calls = 0;
  const { line, send } = start(
    inPlace(({ header }) => {
      header.set("user-agent", agents[calls] as string);
      header.set("x-call", String(++calls));
    }),
  );
  send();
  send();
  await turn();
  const decoder = createDecoder({ maxTableSize: 4_096, maxListSize: 65_536 });
  const blocks = line.frames().filter(({ type }) => type === HEADERS);
  expect(blocks.map(({ payload }) => decoder.decode(payload, 0, payload.length).slice(-8).join(" "))).toEqual(
    agents.map((agent, i) => `te trailers content-type application/grpc+proto user-agent ${agent} x-call ${i + 1}`),
  );
});
