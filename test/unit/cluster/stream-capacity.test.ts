import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { healthCheck } from "../../../gen/danube/danube_api_wire.ts";
import { createCredentials } from "../../../src/cluster/auth/credentials.ts";
import { createBrokerClient } from "../../../src/cluster/connections/broker-client.ts";
import { type BrokerStream, openBrokerStream } from "../../../src/cluster/connections/broker-stream.ts";
import { directTarget } from "../../../src/cluster/connections/connection-pool.ts";
import { createEventLog, type DanubeEvent } from "../../../src/events.ts";
import { createSweeper } from "../../../src/lib/timers.ts";
import type { StreamListener } from "../../../src/transport/broker-transport.ts";
import { CallFailure } from "../../../src/transport/call-failure.ts";
import { frameMessage } from "../../../src/transport/grpc/messages.ts";
import { receiveMessages } from "../../../src/wire/delivered-message.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const target = directTarget("http://a:6650");

/** A fake connection that the test controls. */
interface Line {
  /** Advertises the broker's concurrent stream limit. */
  allow(count: number): void;
  /** The streams that are open on this connection. */
  streams: Set<StreamListener>;
  /** Makes all later unary calls fail. */
  lose(): void;
  calls: number;
  closed: boolean;
}

function setUp({ url }: { url: string } = target) {
  const lines: Line[] = [];
  const events: DanubeEvent[] = [];
  const brokers = createBrokerClient({
    createTransport(_, { onMaxStreams }) {
      let isLost = false;
      const line: Line = {
        allow: (count) => onMaxStreams?.(count),
        streams: new Set(),
        lose() {
          isLost = true;
        },
        calls: 0,
        closed: false,
      };
      lines.push(line);
      return {
        unary(_, listener) {
          line.calls++;
          if (isLost) {
            listener.onFailure(new CallFailure("lost", "it was lost"));
          } else {
            listener.onResponse(frameMessage(healthCheck.output.encode({})));
          }
          return { cancel() {} };
        },
        stream(_, listener) {
          line.streams.add(listener);
          return { release() {}, cancel: () => void line.streams.delete(listener) };
        },
        close() {
          line.closed = true;
        },
      };
    },
    transportOptions: {},
    credentials: createCredentials(undefined, { allowInsecure: true }),
    events: createEventLog((event) => events.push(event)),
    sweeper: createSweeper(60_000),
    maxUnresponsiveMs: 10_000,
  });
  const failures: unknown[] = [];
  const to = directTarget(url);
  const call = (at = to) => brokers.unary(at, healthCheck, {}, { timeoutMs: 5_000 });
  /** Starts `count` streams, which stay pending until `respondToAll` is called. */
  const open = (count: number): BrokerStream[] =>
    Array.from({ length: count }, () =>
      openBrokerStream(
        brokers,
        { target: to, rpc: receiveMessages, request: { consumerId: 7n }, timeoutMs: 5_000 },
        { onOpen() {}, onMessage() {}, onEnd() {}, onFailure: (reason) => void failures.push(reason) },
      ),
    );
  const respondToAll = () => lines.forEach(({ streams }) => void streams.forEach((stream) => void stream.onOpen()));
  /** The number of streams on each connection. */
  const spread = () => lines.map(({ streams }) => streams.size);
  return { lines, events, brokers, call, open, respondToAll, spread, failures };
}

/** Like `setUp`, but every connection advertises a limit of `count` streams. */
async function setUpWithLimit(count: number) {
  const all = setUp();
  await all.call();
  all.lines[0]?.allow(count);
  const open = (streams: number) => {
    const opened = all.open(streams);
    all.lines.slice(1).forEach(({ allow }) => void allow(count));
    all.respondToAll();
    return opened;
  };
  return { ...all, open };
}

describe("distributing streams across connections", () => {
  test.each([
    { allowed: 1, streams: 3, spread: [0, 1, 1, 1] },
    { allowed: 2, streams: 3, spread: [1, 1, 1] },
    { allowed: 4, streams: 3, spread: [3] },
    { allowed: 4, streams: 8, spread: [3, 3, 2] },
    { allowed: 100, streams: 150, spread: [99, 51] },
    { allowed: Number.POSITIVE_INFINITY, streams: 1_000, spread: [1_000] },
  ])("splits $streams streams into $spread if the stream limit is $allowed", async ({ allowed, streams, spread }) => {
    const all = await setUpWithLimit(allowed);
    const opened = all.open(streams);
    expect(all.spread()).toEqual(spread);
    expect(opened.some((stream) => stream.isConnectionReplaced())).toBe(false);
    expect(all.brokers.status()).toHaveLength(spread.length);
    all.lines.forEach((line) => {
      line.calls = 0;
    });
    await all.call();
    const used = all.lines.findIndex(({ calls }) => calls === 1);
    expect(all.spread()[used]).toBeLessThan(allowed);
    // Unary calls use the least loaded connection.
    expect(all.spread()[used]).toBe(Math.min(...spread));
    expect(all.failures).toEqual([]);
  });

  test("redistributes streams when the broker advertises its stream limit", () => {
    const { lines, open, respondToAll, spread, failures, events } = setUp();
    open(8);
    expect(spread()).toEqual([8]);
    lines[0]?.allow(4);
    expect(spread()).toEqual([3, 3, 2]);
    // Other connections may reach a different proxy, with a different limit.
    lines[1]?.allow(2);
    expect(spread()).toEqual([3, 1, 3, 1]);
    respondToAll();
    expect([failures, events.filter(({ type }) => type === "disconnected")]).toEqual([[], []]);
  });

  test("opens no additional connection for concurrent unary calls", async () => {
    const { lines, brokers, call } = await setUpWithLimit(1);
    await Promise.all(Array.from({ length: 10_000 }, () => call()));
    expect([lines.length, brokers.status().length]).toEqual([1, 1]);
  });

  test("reuses freed stream capacity and closes unused connections", async () => {
    const { lines, brokers, open, spread } = await setUpWithLimit(4);
    const opened = open(7);
    expect(spread()).toEqual([3, 3, 1]);
    for (const stream of opened.slice(0, 5)) {
      stream.cancel();
    }
    open(3);
    expect(spread()).toEqual([0, 2, 3]);
    vi.advanceTimersByTime(3_600_000);
    expect(lines.map(({ closed }) => closed)).toEqual([true, false, false]);
    brokers.close();
    expect(lines.every(({ closed }) => closed)).toBe(true);
  });
});

describe("stream limit changes", () => {
  test("moves unary calls to a new connection when the stream limit drops", async () => {
    const { lines, call, open, spread } = await setUpWithLimit(4);
    const opened = open(3);
    lines[0]?.allow(2);
    await call();
    expect([spread(), lines.map(({ calls }) => calls)]).toEqual([
      [3, 0],
      [1, 1],
    ]);
    expect(opened.some((stream) => stream.isConnectionReplaced())).toBe(false);
    open(1);
    expect(spread()).toEqual([3, 1]);
  });

  test("uses the additional capacity when the stream limit rises", async () => {
    const { lines, open, spread } = await setUpWithLimit(2);
    open(1);
    lines[0]?.allow(4);
    open(2);
    expect(spread()).toEqual([3]);
  });

  test("waits without reconnecting while the stream limit is zero", async () => {
    const { lines, brokers, open, spread, failures, events } = setUp();
    open(5);
    lines[0]?.allow(0);
    open(3);
    expect(spread()).toEqual([8]);
    vi.advanceTimersByTime(5_100);
    expect(failures).toHaveLength(8);
    expect(brokers.status()).toHaveLength(1);
    open(5);
    lines[0]?.allow(4);
    expect(spread()).toEqual([3, 2]);
    expect(events).toEqual([]);
  });
});

test("sends each stream's health probe over that stream's connection", async () => {
  const { lines, open, call, respondToAll, spread } = await setUpWithLimit(4);
  const opened = open(6);
  expect(spread()).toEqual([3, 3]);
  for (const { probeTarget } of opened) {
    await call(probeTarget);
  }
  expect(lines.map(({ calls }) => calls)).toEqual([4, 3]);
  for (const stream of lines[1]?.streams ?? []) {
    stream.onFailure(new CallFailure("lost", "it was lost"));
  }
  respondToAll();
  expect(opened.map((stream) => stream.isConnectionReplaced())).toEqual([false, false, false, true, true, true]);
});

test("sends a health probe over another connection if the stream's connection is full", async () => {
  const { lines, open, call, respondToAll, spread } = await setUpWithLimit(1);
  const [first, second] = open(2) as [BrokerStream, BrokerStream];
  await call(first.probeTarget);
  expect([spread(), lines.map(({ calls }) => calls)]).toEqual([
    [0, 1, 1],
    [2, 0, 0],
  ]);
  expect([first.isConnectionReplaced(), second.isConnectionReplaced()]).toEqual([false, false]);
  lines[0]?.lose();
  await expect(call()).rejects.toMatchObject({ kind: "lost" });
  expect([first.isConnectionReplaced(), second.isConnectionReplaced()]).toEqual([true, true]);
  first.cancel();
  open(1);
  respondToAll();
  expect([spread(), lines[1]?.closed]).toEqual([[0, 0, 1, 0, 1], true]);
});

describe("TOO_MANY_STREAMS warning when the server's limit is unknown", () => {
  const warned = (events: DanubeEvent[]) => events.filter(({ type }) => type === "warning");

  test.each([
    ["http://a:6650", false, 100],
    ["https://a:6650", true, 100],
    ["http://a:6650", true, 6],
  ])("warns about connections to %s (browser: %s) with %d open streams", async (url, isPage, maxStreams) => {
    vi.stubGlobal("location", isPage ? { origin: "http://b" } : undefined);
    const { events, lines, call, open, respondToAll } = setUp({ url });
    await call();
    open(maxStreams - 1);
    respondToAll();
    expect(warned(events)).toEqual([]);
    open(10);
    const message = expect.stringContaining(`${maxStreams} streams are open to ${url}`);
    expect(warned(events)).toEqual([{ type: "warning", code: "TOO_MANY_STREAMS", message }]);
    expect(lines).toHaveLength(1);
    vi.unstubAllGlobals();
  });
});
