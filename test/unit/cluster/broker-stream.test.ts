import { Code } from "@connectrpc/connect";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { createCredentials, type TokenSource, toTokenProvider } from "../../../src/cluster/auth/credentials.ts";
import { createBrokerClient } from "../../../src/cluster/connections/broker-client.ts";
import { openBrokerStream } from "../../../src/cluster/connections/broker-stream.ts";
import type { Target } from "../../../src/cluster/connections/connection-pool.ts";
import { createEventLog, type DanubeEvent } from "../../../src/events.ts";
import { createSweeper } from "../../../src/lib/timers.ts";
import type { StreamListener, StreamRequest } from "../../../src/transport/broker-transport.ts";
import { CallFailure, type FailureKind } from "../../../src/transport/call-failure.ts";
import { frameMessage } from "../../../src/transport/grpc/messages.ts";
import { receiveMessages } from "../../../src/wire/delivered-message.ts";
import { settled } from "../../support/outcomes.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const target: Target = { url: "http://proxy:6650", behindProxy: "http://a:6650" };
const message = frameMessage(receiveMessages.output.encode({ producerName: "p", attributes: { a: "1" } }));

/** A stream opened on the fake transport, which the test controls. */
interface RequestedStream {
  request: StreamRequest;
  broker: StreamListener;
  consumedBytes: number;
  canceled: boolean;
}

function setUp(token?: TokenSource) {
  const requests: RequestedStream[] = [];
  const events: DanubeEvent[] = [];
  let transports = 0;
  const sweeper = createSweeper(60_000);
  const brokers = createBrokerClient({
    createTransport: () => {
      transports++;
      return {
        unary: () => ({ cancel() {} }),
        stream(request, broker) {
          const stream: RequestedStream = { request, broker, consumedBytes: 0, canceled: false };
          requests.push(stream);
          return {
            release(bytes) {
              stream.consumedBytes += bytes;
            },
            cancel() {
              stream.canceled = true;
            },
          };
        },
        close() {},
      };
    },
    transportOptions: {},
    credentials: createCredentials(token === undefined ? undefined : toTokenProvider(token), { allowInsecure: true }),
    events: createEventLog((event) => events.push(event)),
    sweeper,
    idleMs: 60_000,
    maxUnresponsiveMs: 10_000,
  });
  function open() {
    const callbackLog: unknown[] = [];
    const stream = openBrokerStream(
      brokers,
      { target, rpc: receiveMessages, request: { consumerId: 7n }, timeoutMs: 5_000 },
      {
        onOpen: () => void callbackLog.push("open"),
        onMessage(message, bytes) {
          callbackLog.push(message.producerName);
          stream.release(bytes);
        },
        onEnd: () => void callbackLog.push("end"),
        onFailure: (reason) => void callbackLog.push(reason),
      },
    );
    return { callbackLog, stream };
  }
  const last = () => requests.at(-1) as RequestedStream;
  const inFlight = () => brokers.status().map(({ callsInFlight }) => callsInFlight);
  return { requests, last, events, brokers, open, inFlight, transports: () => transports };
}

const failure = (kind: FailureKind, message = `it was ${kind}`) => new CallFailure(kind, message);
const unauthenticated = () => new CallFailure("status", "Invalid token", { status: Code.Unauthenticated });

test("opens a stream with the request headers and delivers its messages", async () => {
  const { open, last } = setUp("a-secret-token");
  const { callbackLog } = open();
  await settled();
  const { request, broker } = last();
  expect([...request.header]).toEqual([
    ["authorization", "Bearer a-secret-token"],
    ["x-danube-broker-url", "http://a:6650"],
  ]);
  expect(request.rpc).toEqual(receiveMessages);
  expect(receiveMessages.input.decode(request.request.subarray(5))).toMatchObject({ consumerId: 7n });
  broker.onOpen();
  broker.onMessage(message);
  broker.onMessage(message);
  broker.onEnd();
  expect(callbackLog).toEqual(["open", "p", "p", "end"]);
  expect(last().consumedBytes).toBe(2 * message.length);
});

describe("stream connections", () => {
  test("keeps a connection open until its idle stream ends", () => {
    const { open, last, inFlight, transports } = setUp();
    open();
    last().broker.onOpen();
    vi.advanceTimersByTime(3_600_000);
    expect([inFlight(), transports()]).toEqual([[1], 1]);
    last().broker.onEnd();
    expect(inFlight()).toEqual([0]);
    vi.advanceTimersByTime(180_000);
    expect(inFlight()).toEqual([]);
  });

  test.each([
    ["without messages", 0],
    ["with messages", 2],
  ])("keeps the connection open after canceling an hour-old stream %s", (_, messages) => {
    const { open, last, inFlight, events } = setUp();
    const { callbackLog, stream } = open();
    last().broker.onOpen();
    for (let i = 0; i < messages; i++) {
      last().broker.onMessage(message);
    }
    vi.advanceTimersByTime(3_600_000);
    stream.cancel();
    stream.cancel();
    expect([last().canceled, inFlight()]).toEqual([true, [0]]);
    expect(callbackLog).toHaveLength(1 + messages);
    expect(events.map(({ type }) => type)).toEqual(["connected"]);
  });

  test("opens a new connection after a stream loses its connection", () => {
    const { open, last, inFlight, events, transports } = setUp();
    const { callbackLog } = open();
    last().broker.onOpen();
    last().broker.onMessage(message);
    last().broker.onFailure(failure("lost"));
    expect(callbackLog).toEqual(["open", "p", expect.objectContaining({ kind: "lost" })]);
    expect([inFlight(), events.map(({ type }) => type)]).toEqual([[], ["connected", "disconnected"]]);
    open();
    expect(transports()).toBe(2);
  });

  test.each([0, 1])("marks a stream with %d received messages as stale when its connection is lost", (messages) => {
    const { open, last } = setUp();
    const { stream } = open();
    last().broker.onOpen();
    for (let i = 0; i < messages; i++) {
      last().broker.onMessage(message);
    }
    expect(stream.isConnectionReplaced()).toBe(false);
    open();
    last().broker.onOpen();
    last().broker.onMessage(message);
    last().broker.onFailure(failure("lost"));
    expect(stream.isConnectionReplaced()).toBe(true);
  });
});

describe("UNAUTHENTICATED responses", () => {
  const tokens = () => {
    let tokenCount = 0;
    return () => `token-number-${++tokenCount}`;
  };

  test.each([false, true])("reopens the stream with a new token (headers received: %s)", async (hasStarted) => {
    const { open, requests, last, inFlight } = setUp(tokens());
    const { callbackLog } = open();
    await settled();
    if (hasStarted) {
      last().broker.onOpen();
    }
    last().broker.onFailure(unauthenticated());
    await settled();
    expect(requests.map(({ request }) => new Map(request.header).get("authorization"))).toEqual([
      "Bearer token-number-1",
      "Bearer token-number-2",
    ]);
    last().broker.onOpen();
    last().broker.onMessage(message);
    expect([callbackLog, inFlight()]).toEqual([["open", "p"], [1]]);
  });

  test("does not reopen a stream that has already received messages", async () => {
    const { open, requests, last, inFlight } = setUp(tokens());
    const { callbackLog } = open();
    await settled();
    last().broker.onOpen();
    last().broker.onMessage(message);
    last().broker.onFailure(unauthenticated());
    await settled();
    expect(callbackLog.at(-1)).toMatchObject({ kind: "status", status: Code.Unauthenticated });
    expect([requests.length, inFlight()]).toEqual([1, [0]]);
  });
});

describe("stream failures", () => {
  test.each([0, 1])("redacts the token from the error message (%d messages received)", async (messages) => {
    const { open, last } = setUp("a-secret-token");
    const { callbackLog } = open();
    await settled();
    last().broker.onOpen();
    for (let i = 0; i < messages; i++) {
      last().broker.onMessage(message);
    }
    last().broker.onFailure(failure("reset", "no a-secret-token here"));
    expect(callbackLog.at(-1)).toMatchObject({ kind: "reset", message: "no [secret] here" });
  });

  test("applies the timeout only while the stream is opening", () => {
    const { open, last, requests } = setUp();
    const late = open();
    vi.advanceTimersByTime(4_900);
    const other = open();
    last().broker.onOpen();
    vi.advanceTimersByTime(10_000);
    expect(late.callbackLog).toEqual([expect.objectContaining({ kind: "deadline" })]);
    expect(requests.map(({ canceled }) => canceled)).toEqual([true, false]);
    expect(other.callbackLog).toEqual(["open"]);
  });

  test("fails and cancels the stream on a malformed message", () => {
    const { open, last, inFlight } = setUp();
    const { callbackLog } = open();
    last().broker.onOpen();
    last().broker.onMessage(frameMessage(Uint8Array.of(0x0a, 200)));
    expect(callbackLog.at(-1)).toMatchObject({ kind: "garbled", message: expect.stringMatching(/ReceiveMessages/) });
    expect([last().canceled, inFlight()]).toEqual([true, []]);
  });

  test("fails with CLOSED after the client is closed", () => {
    const { open, brokers } = setUp();
    brokers.close();
    expect(open().callbackLog).toEqual([expect.objectContaining({ code: "CLOSED" })]);
  });
});

test("invokes no callbacks if the stream is canceled while opening", async () => {
  const { open, requests, inFlight } = setUp(() => "a-token");
  const { callbackLog, stream } = open();
  stream.cancel();
  await settled();
  expect([callbackLog, requests, inFlight()]).toEqual([[], [], []]);
  expect(vi.getTimerCount()).toBe(0);
});
