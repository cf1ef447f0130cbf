import { describe, expect, test } from "vitest";
import { DATA, type Frame, join, settings, summarizeFrame, windowUpdate } from "../../../support/http2-frames.ts";
import { type Harness, harness } from "./harness.ts";

/** Returns the number of DATA bytes sent on each stream. */
function dataIn(frames: Frame[]): Record<number, number> {
  const sizes: Record<number, number> = {};
  for (const { type, id, payload } of frames) {
    if (type === DATA) {
      sizes[id] = (sizes[id] ?? 0) + payload.length;
    }
  }
  return sizes;
}

const patternBytes = (length: number) => Uint8Array.from({ length }, (_, i) => i * 7 + (i >> 8));

describe("outbound flow control", () => {
  test("sends at most 65,535 bytes until the peer increases the flow-control windows", () => {
    const { call, frames, feed } = harness();
    const bytes = patternBytes(200_000);
    call(bytes);
    const sent = frames();
    expect(sent.map(summarizeFrame)).toEqual(["HEADERS 1 1", ...Array(3).fill("DATA 1 16384"), "DATA 1 16383"]);
    feed(windowUpdate(1, 10));
    expect(frames()).toEqual([]);
    feed(windowUpdate(0, 1));
    sent.push(...frames());
    feed(windowUpdate(0, 200_000));
    sent.push(...frames());
    expect(dataIn(sent)).toEqual({ 1: 65_545 });
    feed(windowUpdate(1, 200_000));
    sent.push(...frames());
    expect(sent.at(-1)?.flags).toBe(1);
    expect(join(...sent.slice(1).map(({ payload }) => payload))).toEqual(bytes);
  });

  test("shares the connection window between streams in round-robin order", () => {
    const { call, frames, feed } = harness();
    feed(settings([4, 100]));
    const stalled = call(patternBytes(1_000));
    call(patternBytes(100));
    expect(dataIn(frames())).toEqual({ 1: 100, 3: 100 });
    feed(settings([4, 65_535]));
    expect(dataIn(frames())).toEqual({ 1: 900 });
    call(patternBytes(65_000));
    call(patternBytes(65_000));
    call(patternBytes(65_000));
    expect(dataIn(frames())).toEqual({ 5: 64_435 });
    feed(windowUpdate(0, 600), windowUpdate(0, 100), windowUpdate(0, 200));
    expect(dataIn(frames())).toEqual({ 5: 565, 7: 235, 9: 100 });
    expect(stalled.failure).toBeUndefined();
  });

  test("applies INITIAL_WINDOW_SIZE changes to open streams", () => {
    const { call, frames, feed } = harness();
    feed(windowUpdate(0, 1_000_000));
    call(patternBytes(100_000));
    expect(dataIn(frames())).toEqual({ 1: 65_535 });
    // The stream's window is at 0 now, and goes to -65,435.
    feed(settings([4, 100]), windowUpdate(1, 65_435));
    expect(dataIn(frames())).toEqual({});
    feed(windowUpdate(1, 1));
    expect(dataIn(frames())).toEqual({ 1: 1 });
    call(patternBytes(1_000));
    expect(dataIn(frames())).toEqual({ 3: 100 });
    feed(settings([4, 0]), settings([4, 150]));
    expect(dataIn(frames())).toEqual({ 1: 50, 3: 50 });
    feed(settings([4, 300], [4, 160]));
    expect(dataIn(frames())).toEqual({ 1: 10, 3: 10 });
  });

  test("supports the maximum window and frame sizes", () => {
    const { connection, call, feed, frames } = harness();
    feed(settings([4, 2 ** 31 - 1], [5, 2 ** 24 - 1], [2, 0]), windowUpdate(0, 2 ** 31 - 1 - 65_535));
    call(patternBytes(300_000));
    expect(dataIn(frames())).toEqual({ 1: 300_000 });
    feed(windowUpdate(1, 300_000), windowUpdate(0, 300_000));
    expect(connection.acceptsRequests()).toBe(true);
  });

  test("sends an empty END_STREAM frame even if the window is 0", () => {
    const { connection, call, frames, feed } = harness();
    feed(settings([4, 0]));
    const testCall = call(undefined, { more: true });
    connection.write(testCall.stream, undefined, true);
    expect(frames().map(summarizeFrame).slice(-1)).toEqual(["DATA 1 0 end"]);
  });

  test("limits DATA frames to the smaller of MAX_FRAME_SIZE and 64 KiB", () => {
    const { call, frames, feed } = harness();
    feed(windowUpdate(0, 10_000_000), settings([4, 1_000_000], [5, 20_000]));
    call(patternBytes(50_000));
    expect(frames().slice(2).map(summarizeFrame)).toEqual(["DATA 1 20000", "DATA 1 20000", "DATA 1 10000 end"]);
    feed(settings([5, 16_777_215]));
    call(patternBytes(100_000));
    expect(frames().slice(2).map(summarizeFrame)).toEqual(["DATA 3 65536", "DATA 3 34464 end"]);
    feed(settings([5, 16_384]));
    call(patternBytes(20_000));
    expect(frames().slice(2).map(summarizeFrame)).toEqual(["DATA 5 16384", "DATA 5 3616 end"]);
  });

  test("sends no data while the stream windows are 0", () => {
    const { connection, call, frames, feed, socket } = harness();
    feed(settings([4, 0]));
    const bytes = patternBytes(100_000);
    const calls = Array.from({ length: 50 }, () => call(bytes));
    frames();
    const before = socket.bytes;
    for (let i = 0; i < 100; i++) {
      feed(windowUpdate(0, 1_000));
      expect(frames()).toEqual([]);
    }
    expect(socket.bytes).toBe(before);
    for (const { stream } of calls) {
      connection.cancel(stream);
    }
    expect(connection.streamCount()).toBe(0);
    feed(settings([4, 65_535]));
    expect(dataIn(frames())).toEqual({});
  });
});

describe("socket backpressure", () => {
  function full(): Harness {
    const all = harness();
    all.feed(windowUpdate(0, 1_000_000), settings([4, 1_000_000]));
    all.frames();
    all.socket.isWritable = false;
    return all;
  }

  test("pauses DATA frames until the socket drains", () => {
    const { connection, call, frames, socket } = full();
    call(patternBytes(10));
    expect(dataIn(frames())).toEqual({ 1: 10 });
    call(patternBytes(20_000));
    call(patternBytes(30_000));
    expect(frames().map(summarizeFrame)).toEqual(["HEADERS 3 1", "HEADERS 5 1"]);
    socket.isWritable = true;
    connection.handleDrain();
    expect(frames().map(({ type, id }) => [type, id])).toEqual([
      [0, 3],
      [0, 3],
      [0, 5],
      [0, 5],
    ]);
  });

  test("does not send the data of a call that is canceled while paused", () => {
    const { connection, call, frames } = full();
    call(patternBytes(10));
    frames();
    const testCall = call(patternBytes(10), { more: true });
    connection.cancel(testCall.stream);
    connection.write(testCall.stream, patternBytes(10), true);
    connection.handleDrain();
    expect(frames().map(summarizeFrame)).toEqual(["HEADERS 3 1", "RST 3 8"]);
  });

  test("pauses sending again if the socket buffer refills after a drain event", () => {
    const { connection, call, frames, feed } = full();
    feed(settings([5, 65_536]));
    frames();
    connection.handleDrain();
    call(patternBytes(200_000));
    // A full buffer is flushed before the end of the event loop turn.
    expect(dataIn(frames())[1]).toBeLessThanOrEqual(131_072);
    connection.handleDrain();
    frames();
    connection.handleDrain();
    expect(frames().at(-1)?.flags ?? 1).toBe(1);
  });

  test("notifies a writer only after its data has been sent", () => {
    const { connection, call, frames } = full();
    call(patternBytes(10));
    frames();
    const testCall = call(undefined, { more: true });
    connection.write(testCall.stream, patternBytes(10), false);
    expect(testCall.events).toEqual([]);
    connection.handleDrain();
    expect(testCall.events).toEqual(["drain"]);
  });
});
