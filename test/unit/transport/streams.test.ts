import { createServer as createHttpServer } from "node:http";
import { createServer } from "node:http2";
import type { AddressInfo, Server } from "node:net";
import { Code, ConnectError, type ConnectRouter, createRouterTransport, type Interceptor } from "@connectrpc/connect";
import { connectNodeAdapter } from "@connectrpc/connect-node";
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from "vitest";
import { ConsumerService } from "../../../gen/danube/danube_api_pb.ts";
import type { StreamingTransport } from "../../../src/transport/broker-transport.ts";
import { adaptCustomTransport } from "../../../src/transport/connect/translate.ts";
import { dialNode } from "../../../src/transport/dial/node.ts";
import { interceptedFetch } from "../../../src/transport/fetch/intercepted.ts";
import { streamingFetchTransport } from "../../../src/transport/fetch/stream.ts";
import { createNodeTransport } from "../../../src/transport/node/transport.ts";
import { interceptedSocket } from "../../../src/transport/socket/intercepted.ts";
import { streamingSocketTransport } from "../../../src/transport/socket/stream.ts";
import { receiveMessages } from "../../../src/wire/delivered-message.ts";
import { read } from "../../support/stream-reader.ts";

// Server streams must behave the same over every transport.

/** Number of messages that the long stream has produced, and whether the client has disconnected. */
const endless = { given: 0, over: false };
const size = 65_536;

function routes({ service }: ConnectRouter): void {
  service(ConsumerService, {
    async *receiveMessages({ consumerId }, { signal, requestHeader }) {
      switch (consumerId) {
        case 1n:
          yield { payload: new Uint8Array(3), attributes: { authorization: requestHeader.get("authorization") ?? "" } };
          yield {};
          yield { payload: new Uint8Array(20_000) };
          return;
        case 2n:
          yield {};
          throw new ConnectError("going", Code.Unavailable);
        case 3n:
          for (let i = 0; i < 10_000; i++) {
            yield { requestId: BigInt(i) };
          }
          return;
        case 4n:
          signal.addEventListener("abort", () => {
            endless.over = true;
          });
          for (endless.given = 0; !signal.aborted && endless.given < 1_000; endless.given++) {
            yield { payload: new Uint8Array(size) };
          }
          return;
        case 5n:
          yield {};
          // Hang, so that only the client can end the stream.
          await new Promise(() => {});
          return;
        default:
          throw new ConnectError("no such consumer", Code.NotFound);
      }
    },
  });
}

const handler = connectNodeAdapter({ routes });
const http2 = createServer(handler);
const http1 = createHttpServer(handler);
let transport: StreamingTransport;

const listening = (server: Server) => new Promise<void>((resolve) => void server.listen(0, "127.0.0.1", resolve));
const urlOf = (server: Server) => `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
const until = async (condition: () => boolean) => {
  while (!condition()) {
    await new Promise((resolve) => setTimeout(resolve, 10));
  }
};

beforeAll(async () => {
  // Connect's server logs every client that disconnects.
  vi.spyOn(console, "error").mockImplementation(() => {});
  await Promise.all([listening(http2), listening(http1)]);
});
afterEach(() => transport.close());
afterAll(() => {
  http2.close();
  http1.close();
  http1.closeAllConnections();
  vi.restoreAllMocks();
});

const pass: { interceptors: Interceptor[] } = { interceptors: [(next) => next] };

describe.each<[name: string, create: () => StreamingTransport]>([
  ["socket", () => streamingSocketTransport(dialNode)(urlOf(http2), {})],
  ["socket with interceptors", () => interceptedSocket(dialNode)(urlOf(http2), pass)],
  ["fetch", () => streamingFetchTransport(urlOf(http1), {})],
  ["fetch with interceptors", () => interceptedFetch(urlOf(http1), pass)],
  ["node", () => createNodeTransport(urlOf(http2), {})],
  ["a custom transport", () => adaptCustomTransport(() => createRouterTransport(routes))("a custom transport", {})],
])("over %s", (_, create) => {
  test("delivers all messages before the stream ends", async () => {
    transport = create();
    const messages: unknown[] = [];
    const { events, ended } = read(transport, {
      header: new Headers({ authorization: "Bearer x" }),
      onMessage(message, stream) {
        const { payload, attributes } = receiveMessages.output.decode(message.subarray(5));
        messages.push([payload.length, attributes["authorization"]]);
        stream.release(message.length);
      },
    });
    await ended;
    expect([events[0], events.at(-1), events.length]).toEqual(["open", "end", 5]);
    expect(messages).toEqual([
      [3, "Bearer x"],
      [0, undefined],
      [20_000, undefined],
    ]);
  });

  test("delivers earlier messages before reporting an error status", async () => {
    transport = create();
    const activeReader = read(transport, { consumerId: 2n });
    await activeReader.ended;
    expect(activeReader.events).toEqual(["open", 0, "status"]);
    expect(activeReader.failure).toMatchObject({ status: Code.Unavailable, message: "going" });
    const rejected = read(transport, { consumerId: 9n });
    await rejected.ended;
    expect(rejected.failure).toMatchObject({ kind: "status", status: Code.NotFound, message: "no such consumer" });
  });

  test("delivers 10,000 messages in order", { tags: "slow" }, async () => {
    transport = create();
    const ids: bigint[] = [];
    const { events, ended } = read(transport, {
      consumerId: 3n,
      onMessage(message, stream) {
        ids.push(receiveMessages.output.decode(message.subarray(5)).requestId);
        stream.release(message.length);
      },
    });
    await ended;
    expect(events.at(-1)).toBe("end");
    expect(ids).toEqual(Array.from({ length: 10_000 }, (_, i) => BigInt(i)));
  });

  test("buffers about 1 MiB while the reader is stalled", { tags: "slow" }, async () => {
    transport = create();
    endless.over = false;
    const unconsumed: number[] = [];
    const { events, stream, ended } = read(transport, {
      consumerId: 4n,
      onMessage: ({ length }) => void unconsumed.push(length),
    });
    await until(() => unconsumed.length >= 15);
    await new Promise((resolve) => setTimeout(resolve, 200));
    expect(unconsumed.length).toBeLessThanOrEqual(17);
    // Allow for data that is buffered in the sockets and the server.
    expect(endless.given).toBeLessThan(500);
    while (events.at(-1) !== "end") {
      for (const bytes of unconsumed.splice(0)) {
        stream.release(bytes);
      }
      await new Promise((resolve) => setTimeout(resolve, 1));
    }
    await ended;
    expect(events).toHaveLength(1_002);
  });

  test("cancel() ends the stream on the server and stops notifying the listener", async () => {
    transport = create();
    endless.over = false;
    const { events } = read(transport, { consumerId: 4n, onMessage: (_, stream) => stream.cancel() });
    await until(() => endless.over);
    expect(events).toHaveLength(2);
    expect(endless.given).toBeLessThan(500);
  });
});

test.each<[name: string, create: () => StreamingTransport]>([
  ["socket", () => streamingSocketTransport(dialNode)(urlOf(http2), {})],
  ["fetch", () => streamingFetchTransport(urlOf(http1), {})],
  ["node", () => createNodeTransport(urlOf(http2), {})],
])('close() fails open streams as "lost" (%s)', async (_, create) => {
  transport = create();
  const { events, ended } = read(transport, { consumerId: 5n });
  await until(() => events.length === 2);
  transport.close();
  await ended;
  expect(events).toEqual(["open", 0, "lost"]);
});
