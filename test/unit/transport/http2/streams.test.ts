import { describe, expect, test } from "vitest";
import {
  data,
  goaway,
  good,
  headers,
  ok,
  responseFrames,
  rst,
  settings,
  windowUpdate,
} from "../../../support/http2-frames.ts";
import { harness } from "./harness.ts";

describe("MAX_CONCURRENT_STREAMS", () => {
  test("queues calls that exceed the stream limit", () => {
    const { connection, call, feed, sent } = harness();
    feed(settings([3, 2]));
    const calls = Array.from({ length: 6 }, (_, i) => call(Uint8Array.of(i)));
    sent();
    expect(connection.streamCount()).toBe(6);
    feed(responseFrames(1));
    expect(sent()).toEqual(["HEADERS 5 1", "DATA 5 1 end"]);
    feed(rst(3, 2));
    expect(sent()).toEqual(["HEADERS 7 1", "DATA 7 1 end"]);
    connection.cancel(calls[2]?.stream as never);
    expect(sent()).toEqual(["RST 5 8", "HEADERS 9 1", "DATA 9 1 end"]);
    feed(headers(7, ["x", "y"], true));
    expect(sent()).toEqual(["RST 7 1", "HEADERS 11 1", "DATA 11 1 end"]);
  });

  test("keeps existing streams open when the stream limit drops to 0", () => {
    const { call, feed, sent } = harness();
    const open = [call(), call()];
    feed(settings([3, 0]));
    call();
    call();
    sent();
    feed(responseFrames(1));
    expect(sent()).toEqual([]);
    feed(settings([3, 2]));
    expect(sent()).toEqual(["SETTINGS ack", "HEADERS 5 1 end"]);
    feed(settings([3, 100]));
    expect(sent()).toEqual(["SETTINGS ack", "HEADERS 7 1 end"]);
    expect(open[1]?.failure).toBeUndefined();
  });

  test("buffers writes to a queued call until the call starts", () => {
    const { connection, call, feed, sent } = harness();
    feed(settings([3, 1]));
    call();
    const canceled = call();
    const testCall = call(undefined, { more: true });
    connection.write(testCall.stream, Uint8Array.of(1, 2), true);
    connection.cancel(canceled.stream);
    sent();
    feed(responseFrames(1));
    expect(sent()).toEqual(["HEADERS 3 1", "DATA 3 2 end"]);
    expect(canceled.events).toEqual([]);
  });

  test("uses the current initial window size when a queued stream starts", () => {
    const { call, feed, sent } = harness();
    feed(settings([3, 0]));
    call(new Uint8Array(100));
    feed(settings([4, 10]), settings([3, 1]));
    expect(sent().slice(-2)).toEqual(["HEADERS 1 1", "DATA 1 10"]);
  });
});

describe("GOAWAY", () => {
  test("drains the connection when the peer shuts down with two GOAWAY frames", () => {
    const { connection, call, feed, events, socket } = harness();
    const [one, two, three] = [call(), call(), call()];
    feed(goaway(2 ** 31 - 1));
    expect(events).toEqual(["draining"]);
    expect(connection.acceptsRequests()).toBe(false);
    expect(call().events).toEqual(["failed refused"]);
    feed(responseFrames(1));
    expect([one, two, three].map(({ failure }) => failure)).toEqual([undefined, undefined, undefined]);
    feed(goaway(3, 0));
    expect(three.events).toEqual(["failed refused 0"]);
    expect(socket.ended).toBe(0);
    feed(responseFrames(3));
    expect(two.events.at(-1)).toBe("headers grpc-status 0 end");
    expect([events, socket.ended]).toEqual([["draining", "end "], 1]);
  });

  test("reports the error code of a GOAWAY frame", () => {
    const { call, feed, events } = harness();
    const testCall = call();
    feed(goaway(0, 11), goaway(0, 11), responseFrames(1));
    expect(testCall.events).toEqual(["failed refused 11"]);
    expect(events).toEqual(["draining", "end "]);
  });

  test("closes an idle connection on GOAWAY", () => {
    const { feed, events, connection } = harness();
    feed(goaway(0));
    expect(events).toEqual(["draining", "end "]);
    expect(connection.acceptsRequests()).toBe(false);
  });

  test("refuses each queued call exactly once after GOAWAY", () => {
    const { call, feed } = harness();
    feed(settings([3, 0]));
    const waiting = [call(), call(), call()];
    feed(goaway(2 ** 31 - 1));
    expect(waiting.map(({ events }) => events)).toEqual(Array(3).fill(["failed refused 0"]));
  });

  test("refuses unprocessed and queued calls after GOAWAY", () => {
    const { call, feed, sent } = harness();
    feed(settings([3, 2]));
    const calls = Array.from({ length: 4 }, () => call());
    sent();
    feed(goaway(1));
    expect(calls.map(({ events }) => events)).toEqual([[], ...Array(3).fill(["failed refused 0"])]);
    feed(responseFrames(1));
    expect(sent()).toEqual([]);
  });

  test('fails a partially answered call as "lost" if GOAWAY excludes its stream', () => {
    const { call, feed } = harness();
    const testCall = call();
    feed(headers(1, ok), goaway(0));
    expect(testCall.events.at(-1)).toBe("failed lost 0");
  });

  test("applies window updates to the remaining streams after GOAWAY", () => {
    const { call, feed, sent } = harness();
    call(new Uint8Array(70_000));
    sent();
    feed(goaway(1), windowUpdate(0, 10_000), windowUpdate(1, 10_000));
    expect(sent()).toEqual(["DATA 1 4465 end"]);
  });
});

describe("RST_STREAM", () => {
  test.each([
    [7, "refused"],
    [0, "reset"],
    [2, "reset"],
    [8, "reset"],
    [0xffff_ffff, "reset"],
  ])('on error code %d, fails the call as "%s" and keeps the connection open', (code, kind) => {
    const { connection, call, feed } = harness();
    const [first, other] = [call(), call()];
    feed(rst(1, code), responseFrames(3));
    expect(first.events).toEqual([`failed ${kind} ${code}`]);
    expect(other.failure).toBeUndefined();
    expect([connection.acceptsRequests(), connection.streamCount()]).toEqual([true, 0]);
  });

  test("treats REFUSED_STREAM after response headers as a reset", () => {
    const { call, feed } = harness();
    const testCall = call();
    feed(headers(1, ok), rst(1, 7));
    expect(testCall.events.at(-1)).toBe("failed reset 7");
  });

  test("discards unsent data when the peer resets the stream", () => {
    const { call, feed, sent } = harness();
    call(new Uint8Array(100_000));
    sent();
    feed(rst(1, 8), windowUpdate(0, 100_000), windowUpdate(1, 100_000));
    expect(sent()).toEqual([]);
  });
});

describe("cancellation", () => {
  test("ignores in-flight frames for a canceled stream", () => {
    const { connection, call, feed, sent, events } = harness();
    const [one, two, three, four] = [call(), call(), call(), call()];
    sent();
    feed(headers(3, ok), data(3, "a"));
    for (const { stream } of [one, two, three, four]) {
      connection.cancel(stream);
      connection.cancel(stream);
    }
    expect(sent()).toEqual([1, 3, 5, 7].map((id) => `RST ${id} 8`));
    feed(
      responseFrames(1),
      data(3, "b"),
      headers(3, good, true),
      rst(5, 8),
      headers(7, ok),
      rst(7, 0),
      windowUpdate(1, 5),
    );
    expect([one.events, three.events, four.events, events]).toEqual([[], [], [], []]);
    expect(two.events).toHaveLength(2);
    expect(connection.acceptsRequests()).toBe(true);
  });

  test("tolerates in-flight responses to thousands of canceled streams", { tags: "slow" }, () => {
    const { connection, call, feed, sent } = harness();
    const calls = Array.from({ length: 12_000 }, () => call());
    for (const { stream } of calls) {
      connection.cancel(stream);
    }
    sent();
    for (const { stream } of calls.slice(-9_000)) {
      feed(responseFrames(stream.id));
    }
    expect(connection.acceptsRequests()).toBe(true);
    // The oldest streams are no longer tracked.
    for (const { stream } of calls.slice(0, 1_000)) {
      feed(responseFrames(stream.id));
    }
    expect(connection.acceptsRequests()).toBe(true);
  });

  test("tolerates many small in-flight DATA frames on a canceled stream", () => {
    const { connection, call, feed } = harness();
    const testCall = call(undefined, { consume: false });
    feed(headers(1, ok));
    connection.cancel(testCall.stream);
    for (let i = 0; i < 40_000; i++) {
      feed(data(1, "message"));
    }
    expect(connection.acceptsRequests()).toBe(true);
  });
});

test("completes open streams and refuses new calls when stream IDs are exhausted", () => {
  const { connection, call, feed, sent, events } = harness({ firstStreamId: 2 ** 31 - 5 });
  feed(settings([3, 2]));
  const calls = Array.from({ length: 5 }, () => call(Uint8Array.of(1)));
  expect(sent().filter((text) => text.startsWith("HEADERS"))).toEqual(["HEADERS 2147483643 1", "HEADERS 2147483645 1"]);
  feed(responseFrames(2 ** 31 - 5));
  expect(sent()).toEqual(["HEADERS 2147483647 1", "DATA 2147483647 1 end"]);
  expect(events).toEqual(["draining"]);
  expect(calls.slice(3).map(({ events }) => events)).toEqual(Array(2).fill(["failed refused 0"]));
  expect(connection.acceptsRequests()).toBe(false);
  feed(responseFrames(2 ** 31 - 3), responseFrames(2 ** 31 - 1));
  expect(calls[2]?.events.at(-1)).toBe("headers grpc-status 0 end");
  expect(events).toEqual(["draining", "end "]);
});
