import { expect, test } from "vitest";
import type { Cancelable, StreamingTransport, UnaryRequest } from "../../../src/transport/broker-transport.ts";
import { lazily } from "../../../src/transport/lazy-transport.ts";
import { anyRpc } from "../support/unary-bytes.ts";

function setUp(failure?: Error) {
  const told: string[] = [];
  const create = lazily(async () => {
    told.push("loaded");
    if (failure) {
      throw failure;
    }
    return (url): StreamingTransport => {
      told.push(`made ${url}`);
      return {
        unary({ timeoutMs }, { onAnswer }) {
          told.push(`call ${timeoutMs}`);
          queueMicrotask(() => onAnswer(new Uint8Array(5)));
          return { cancel: () => void told.push(`canceled ${timeoutMs}`) };
        },
        stream({ timeoutMs }, { onMessage, onEnd }) {
          told.push(`stream ${timeoutMs}`);
          queueMicrotask(() => {
            onMessage(new Uint8Array(7));
            onEnd();
          });
          return {
            taken: (bytes) => void told.push(`taken ${bytes}`),
            cancel: () => void told.push(`canceled ${timeoutMs}`),
          };
        },
        close: () => void told.push("closed"),
      };
    };
  });
  const transport = create("http://b", {});
  /** Makes a call, identified by its timeout. */
  const call = (timeoutMs: number, begun?: (running: Cancelable) => void) =>
    new Promise((resolve, reject) => {
      const call: UnaryRequest = { rpc: anyRpc, request: new Uint8Array(5), header: new Headers(), timeoutMs };
      begun?.(transport.unary(call, { onAnswer: resolve, onFailure: reject }));
    });
  const begin = (timeoutMs: number) => call(timeoutMs, () => {});
  return { told, transport, call, begin };
}

test("loads and creates the transport once, on the first call", async () => {
  const { told, transport, begin } = setUp();
  expect(told).toEqual([]);
  await Promise.all([begin(1), begin(2)]);
  await begin(3);
  transport.close();
  await begin(4);
  expect(told).toEqual(["loaded", "made http://b", "call 1", "call 2", "call 3", "closed", "call 4"]);
});

test("handles close() before the transport has loaded", async () => {
  const { told, transport } = setUp();
  transport.close();
  expect(told).toEqual([]);
  const { told: toldToo, transport: other, begin } = setUp();
  const called = begin(1);
  other.close();
  await called;
  expect(toldToo).toEqual(["loaded", "made http://b", "closed", "call 1"]);
});

test("does not send a call that is cancelled while the transport loads", async () => {
  const { told, call, begin } = setUp();
  void call(1, (running) => running.cancel());
  await begin(2);
  let third: Cancelable | undefined;
  const called = call(3, (running) => {
    third = running;
  });
  await called;
  third?.cancel();
  expect(told).toEqual(["loaded", "made http://b", "call 2", "call 3", "canceled 3"]);
});

test.each([
  ["unreachable", "Failed to fetch dynamically imported module: https://page.test/chunk.js"],
  ["unreachable", "error loading dynamically imported module: https://page.test/chunk.js"],
  ["unreachable", "Importing a module script failed."],
  ["garbled", "Cannot find module './node.js'"],
  ["garbled", "Not implemented: Http2Session"],
])('fails calls as "%s" if the import throws "%s"', async (kind, message) => {
  const failure = new Error(message);
  const { told, transport, begin } = setUp(failure);
  await expect(begin(1)).rejects.toMatchObject({ name: "CallFailure", kind, cause: failure });
  await expect(begin(2)).rejects.toMatchObject({ kind });
  expect(told).toEqual(["loaded", "loaded"]);
  transport.close();
});

test("retries transport creation on the next call after a failure", async () => {
  const failure = new TypeError("no such transport");
  let made = 0;
  const transport = lazily(async () => () => {
    made++;
    throw failure;
  })("http://b", {});
  const call: UnaryRequest = { rpc: anyRpc, request: new Uint8Array(5), header: new Headers(), timeoutMs: 1 };
  const told = () => new Promise((onFailure) => void transport.unary(call, { onAnswer() {}, onFailure }));
  expect([await told(), await told(), made]).toEqual([failure, failure, 2]);
});

test("calls listener methods with the listener as `this`", async () => {
  const transport = lazily(async () => () => {
    throw new TypeError("no such transport");
  })("http://b", {});
  const call: UnaryRequest = { rpc: anyRpc, request: new Uint8Array(5), header: new Headers(), timeoutMs: 1 };
  const told = await new Promise((resolve) => {
    transport.unary(call, {
      onAnswer() {},
      onFailure() {
        resolve(this);
      },
    });
  });
  expect(told).toHaveProperty("onFailure");
});

test("loads the transport when a stream opens", async () => {
  const { told, transport } = setUp();
  const request = { rpc: anyRpc, request: new Uint8Array(5), header: new Headers() };
  await new Promise<void>((resolve) => {
    const stream = transport.stream(
      { ...request, timeoutMs: 1 },
      {
        onOpen() {},
        onMessage: ({ length }) => stream.taken(length),
        onEnd: resolve,
        onFailure: (failure) => void told.push(String(failure)),
      },
    );
  });
  const nobody = { onOpen() {}, onMessage() {}, onEnd() {}, onFailure() {} };
  const second = transport.stream({ ...request, timeoutMs: 2 }, nobody);
  await Promise.resolve();
  second.cancel();
  expect(told).toEqual(["loaded", "made http://b", "stream 1", "taken 7", "stream 2", "canceled 2"]);
});
