import { expect, test } from "vitest";
import type { Cancelable, StreamingTransport, UnaryRequest } from "../../../src/transport/broker-transport.ts";
import { lazyTransport } from "../../../src/transport/lazy-transport.ts";
import { anyRpc } from "../../support/unary-bytes.ts";

function setUp(failure?: Error) {
  const events: string[] = [];
  const create = lazyTransport(async () => {
    events.push("loaded");
    if (failure) {
      throw failure;
    }
    return (url): StreamingTransport => {
      events.push(`made ${url}`);
      return {
        unary({ timeoutMs }, { onResponse }) {
          events.push(`call ${timeoutMs}`);
          queueMicrotask(() => onResponse(new Uint8Array(5)));
          return { cancel: () => void events.push(`canceled ${timeoutMs}`) };
        },
        stream({ request }, { onMessage, onEnd }) {
          const [id] = request;
          events.push(`stream ${id}`);
          queueMicrotask(() => {
            onMessage(new Uint8Array(7));
            onEnd();
          });
          return {
            release: (bytes) => void events.push(`taken ${bytes}`),
            cancel: () => void events.push(`canceled ${id}`),
          };
        },
        close: () => void events.push("closed"),
      };
    };
  });
  const transport = create("http://b", {});
  /** Makes a call, identified by its timeout. */
  const call = (timeoutMs: number, onStart?: (running: Cancelable) => void) =>
    new Promise((resolve, reject) => {
      const call: UnaryRequest = { rpc: anyRpc, request: new Uint8Array(5), header: new Headers(), timeoutMs };
      onStart?.(transport.unary(call, { onResponse: resolve, onFailure: reject }));
    });
  const begin = (timeoutMs: number) => call(timeoutMs, () => {});
  return { events, transport, call, begin };
}

test("loads and creates the transport once, on the first call", async () => {
  const { events, transport, begin } = setUp();
  expect(events).toEqual([]);
  await Promise.all([begin(1), begin(2)]);
  await begin(3);
  transport.close();
  await begin(4);
  expect(events).toEqual(["loaded", "made http://b", "call 1", "call 2", "call 3", "closed", "call 4"]);
});

test("handles close() before the transport has loaded", async () => {
  const { events, transport } = setUp();
  transport.close();
  expect(events).toEqual([]);
  const { events: otherEvents, transport: other, begin } = setUp();
  const called = begin(1);
  other.close();
  await called;
  expect(otherEvents).toEqual(["loaded", "made http://b", "closed", "call 1"]);
});

test("does not send a call that is canceled while the transport loads", async () => {
  const { events, call, begin } = setUp();
  void call(1, (running) => running.cancel());
  await begin(2);
  let third: Cancelable | undefined;
  const called = call(3, (running) => {
    third = running;
  });
  await called;
  third?.cancel();
  expect(events).toEqual(["loaded", "made http://b", "call 2", "call 3", "canceled 3"]);
});

test.each([
  ["unreachable", "Failed to fetch dynamically imported module: https://page.test/chunk.js"],
  ["unreachable", "error loading dynamically imported module: https://page.test/chunk.js"],
  ["unreachable", "Importing a module script failed."],
  ["garbled", "Cannot find module './node.js'"],
  ["garbled", "Not implemented: Http2Session"],
])('fails calls as "%s" if the import throws "%s"', async (kind, message) => {
  const failure = new Error(message);
  const { events, transport, begin } = setUp(failure);
  await expect(begin(1)).rejects.toMatchObject({ name: "CallFailure", kind, cause: failure });
  await expect(begin(2)).rejects.toMatchObject({ kind });
  expect(events).toEqual(["loaded", "loaded"]);
  transport.close();
});

test("retries transport creation on the next call after a failure", async () => {
  const failure = new TypeError("no such transport");
  let createCount = 0;
  const transport = lazyTransport(async () => () => {
    createCount++;
    throw failure;
  })("http://b", {});
  const call: UnaryRequest = { rpc: anyRpc, request: new Uint8Array(5), header: new Headers(), timeoutMs: 1 };
  const nextFailure = () => new Promise((onFailure) => void transport.unary(call, { onResponse() {}, onFailure }));
  expect([await nextFailure(), await nextFailure(), createCount]).toEqual([failure, failure, 2]);
});

test("calls listener methods with the listener as `this`", async () => {
  const transport = lazyTransport(async () => () => {
    throw new TypeError("no such transport");
  })("http://b", {});
  const call: UnaryRequest = { rpc: anyRpc, request: new Uint8Array(5), header: new Headers(), timeoutMs: 1 };
  const failed = await new Promise((resolve) => {
    transport.unary(call, {
      onResponse() {},
      onFailure() {
        resolve(this);
      },
    });
  });
  expect(failed).toHaveProperty("onFailure");
});

test("loads the transport when a stream opens", async () => {
  const { events, transport } = setUp();
  const requestOf = (id: number) => ({ rpc: anyRpc, request: Uint8Array.of(id), header: new Headers() });
  await new Promise<void>((resolve) => {
    const stream = transport.stream(requestOf(1), {
      onOpen() {},
      onMessage: ({ length }) => stream.release(length),
      onEnd: resolve,
      onFailure: (failure) => void events.push(String(failure)),
    });
  });
  const noopListener = { onOpen() {}, onMessage() {}, onEnd() {}, onFailure() {} };
  const second = transport.stream(requestOf(2), noopListener);
  await Promise.resolve();
  second.cancel();
  expect(events).toEqual(["loaded", "made http://b", "stream 1", "taken 7", "stream 2", "canceled 2"]);
});
