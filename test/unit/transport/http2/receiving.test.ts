import { describe, expect, test } from "vitest";
import { DATA, data, frame, good, headers, ok } from "../../../support/http2-frames.ts";
import { harness } from "./harness.ts";

describe("inbound flow control", () => {
  const kib = new Uint8Array(1_024);

  test("grants flow-control credit to a stream only for consumed data", () => {
    const { connection, call, feed, sent } = harness({ streamWindow: 65_536 });
    const slow = call(undefined, { consume: false });
    sent();
    feed(headers(1, ok), ...Array(64).fill(data(1, kib)));
    expect(sent()).toEqual([]);
    connection.consume(slow.stream, 32_767);
    expect(sent()).toEqual([]);
    connection.consume(slow.stream, 1);
    expect(sent()).toEqual(["WINDOW 1 32768"]);
    feed(...Array(32).fill(data(1, kib)));
    expect(slow.failure).toBeUndefined();
    feed(data(1, [1]));
    expect(slow.events.at(-1)).toBe("failed malformed 3");
    expect(sent()).toEqual(["RST 1 3"]);
  });

  test("an unread stream does not stall other streams", () => {
    const { call, feed, sent } = harness({ streamWindow: 65_536, connectionWindow: 100_000 });
    const slow = call(undefined, { consume: false });
    const quick = call();
    feed(headers(1, ok), headers(3, ok), ...Array(64).fill(data(1, kib)));
    for (let i = 0; i < 1_000; i++) {
      feed(data(3, kib));
    }
    const updates = sent().filter((text) => text.startsWith("WINDOW 0"));
    const credit = updates.reduce((sum, text) => sum + Number(text.split(" ")[2]), 0);
    // The peer always has at least half of the connection window available.
    expect(64 + 1_000 - credit / 1_024).toBeLessThan(50_000 / 1_024);
    expect([slow.failure, quick.failure]).toEqual([undefined, undefined]);
    expect(quick.received).toHaveLength(1_000);
  });

  test("returns flow-control credit for padding automatically", () => {
    const { call, feed, sent } = harness({ streamWindow: 65_536 });
    const testCall = call();
    sent();
    const paddingOnly = frame(DATA, 8, 1, [255, ...new Uint8Array(255)]);
    feed(headers(1, ok), ...Array(500).fill(paddingOnly));
    expect(sent()).toEqual(Array(3).fill("WINDOW 1 32768"));
    expect(testCall.events).toHaveLength(1);
    feed(data(1, [7]), headers(1, good, true));
    expect(testCall.events.slice(1)).toEqual(["data 1", "headers grpc-status 0 end"]);
  });

  test("counts data on canceled streams against the connection window", () => {
    const { connection, call, feed, sent } = harness({ streamWindow: 65_536, connectionWindow: 100_000 });
    const testCall = call();
    connection.cancel(testCall.stream);
    sent();
    feed(headers(1, ok), ...Array(64).fill(data(1, kib)));
    expect(sent()).toEqual(["WINDOW 0 50176"]);
    expect(testCall.events).toEqual([]);
  });

  test("grants no flow-control credit to a closed stream", () => {
    const { connection, call, feed, sent } = harness({ streamWindow: 2_048 });
    const testCall = call(undefined, { consume: false });
    sent();
    feed(headers(1, ok), data(1, kib), data(1, kib), headers(1, good, true));
    connection.consume(testCall.stream, 2_048);
    expect(sent()).toEqual([]);
  });

  test("receives a multi-megabyte response in small and large frames", () => {
    const { call, feed, sent } = harness();
    const testCall = call();
    feed(headers(1, ok));
    let bytes = 0;
    for (let i = 0; i < 500; i++) {
      feed(data(1, new Uint8Array(16_384)), data(1, [1]));
      bytes += 16_385;
    }
    feed(headers(1, good, true));
    expect(testCall.received.reduce((sum, { length }) => sum + length, 0)).toBe(bytes);
    expect(sent().filter((text) => text.startsWith("WINDOW 1 "))).toHaveLength(15);
  });
});
