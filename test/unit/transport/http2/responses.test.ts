import { describe, expect, test } from "vitest";
import {
  CONTINUATION,
  data,
  frame,
  good,
  HEADERS,
  headers,
  join,
  ok,
  responseFrames,
  rst,
  settings,
  summarizeFrame,
  windowUpdate,
} from "../../../support/http2-frames.ts";
import { body, harness } from "./harness.ts";

describe("responses", () => {
  test("delivers headers, data and trailers", () => {
    const { call, feed, connection } = harness();
    const testCall = call();
    feed(headers(1, ok), data(1, "abc"), data(1, "de"), headers(1, good, true));
    expect(testCall.events).toEqual([`headers ${ok.join(" ")}`, "data 3", "data 2", "headers grpc-status 0 end"]);
    expect(body(testCall)).toBe("abcde");
    expect(connection.streamCount()).toBe(0);
  });

  test("validates header names after the cache of valid names is full", () => {
    const { call, feed } = harness();
    for (let i = 0; i < 1_010; i++) {
      const testCall = call();
      feed(headers(testCall.stream.id, [...ok, `x-name-${i}`, "1"], true));
      expect(testCall.events).toEqual([`headers ${ok.join(" ")} x-name-${i} 1 end`]);
    }
    const invalid = call();
    feed(headers(invalid.stream.id, [...ok, "Upper-Case", "1"], true));
    expect(invalid.events).toEqual(["failed malformed 1"]);
  });

  test("delivers a trailers-only response", () => {
    const { call, feed } = harness();
    const testCall = call();
    feed(headers(1, [...ok, "grpc-status", "5"], true));
    expect(testCall.events).toEqual([`headers ${ok.join(" ")} grpc-status 5 end`]);
  });

  test("ends the stream on a DATA frame with END_STREAM", () => {
    const { call, feed } = harness();
    const [first, other] = [call(), call()];
    feed(headers(1, ok), data(1, "abc", true), headers(3, ok), data(3, "", true));
    expect(first.events.slice(1)).toEqual(["data 3 end"]);
    expect(other.events.slice(1)).toEqual(["data 0 end"]);
  });

  test("skips interim responses", () => {
    const { call, feed } = harness();
    const testCall = call();
    feed(headers(1, [":status", "100"]), headers(1, [":status", "103", "link", "x"]), responseFrames(1));
    expect(testCall.events).toHaveLength(3);
    expect(testCall.events[0]).toBe(`headers ${ok.join(" ")}`);
  });

  test("stops sending a request once the response is complete", () => {
    const { connection, call, feed, sent } = harness();
    const testCall = call(Uint8Array.of(1), { more: true });
    const big = call(new Uint8Array(100_000));
    sent();
    feed(responseFrames(1), headers(3, [...ok, "grpc-status", "9"], true));
    expect(sent()).toEqual(["RST 1 0", "RST 3 0"]);
    connection.write(testCall.stream, Uint8Array.of(2), true);
    feed(windowUpdate(0, 1_000_000), windowUpdate(3, 1_000_000), rst(1, 0), rst(3, 8));
    expect(sent()).toEqual([]);
    expect(big.events).toEqual([`headers ${ok.join(" ")} grpc-status 9 end`]);
  });

  test("delivers a response that starts before the request is complete", () => {
    const { connection, call, feed, sent } = harness();
    const testCall = call(Uint8Array.of(1), { more: true });
    feed(headers(1, ok), data(1, "a"));
    connection.write(testCall.stream, Uint8Array.of(2), true);
    feed(data(1, "b"), headers(1, good, true));
    expect(sent()).toEqual(["HEADERS 1 1", "DATA 1 1", "DATA 1 1 end"]);
    expect(body(testCall)).toBe("ab");
  });
});

describe("ignored input", () => {
  test("ignores unknown frame types, unknown flags and PRIORITY frames", () => {
    const { call, feed, sent, connection } = harness();
    const testCall = call();
    sent();
    feed(
      ...[0, 1, 2, 99].map((id) => frame(0xfa, 0xff, id, new Uint8Array(id))),
      ...[1, 2, 99].map((id) => frame(2, 0, id, [0, 0, 0, 0, 1])),
      // The reserved bit, and flags that HEADERS and DATA do not have.
      frame(HEADERS, 4 | 0xd2, 2 ** 31 + 1, headers(1, ok).subarray(9)),
      frame(0, 0xf6, 1, [120]),
      headers(1, good, true),
    );
    expect(connection.acceptsRequests()).toBe(true);
    expect(sent()).toEqual([]);
    expect(testCall.events).toHaveLength(3);
    expect(body(testCall)).toBe("x");
  });

  test("ignores the priority fields of a HEADERS frame", () => {
    const { call, feed } = harness();
    const testCall = call();
    feed(frame(HEADERS, 4 | 32 | 1, 1, [0x80, 0, 0, 1, 5, ...headers(1, ok).subarray(9)]));
    expect(testCall.events).toEqual([`headers ${ok.join(" ")} end`]);
  });

  test("strips padding from HEADERS and DATA frames", () => {
    const { call, feed } = harness();
    const testCall = call();
    const padded = (type: number, flags: number, content: ArrayLike<number>, padLength: number) =>
      frame(type, flags | 8, 1, [padLength, ...Array.from(content), ...new Uint8Array(padLength)]);
    feed(
      padded(HEADERS, 4 | 32, [0, 0, 0, 0, 1, ...headers(1, ok).subarray(9)], 3),
      padded(0, 0, [97, 98], 255),
      padded(0, 0, [], 0),
      padded(0, 0, [99], 0),
      padded(HEADERS, 5, headers(1, good).subarray(9), 200),
    );
    expect(testCall.events.slice(1)).toEqual(["data 2", "data 1", "headers grpc-status 0 end"]);
    expect(body(testCall)).toBe("abc");
  });
});

describe("CONTINUATION", () => {
  test("reassembles a header block from CONTINUATION frames", () => {
    const { call, feed } = harness();
    const testCall = call();
    const octets = headers(1, [...ok, "x-long", "y".repeat(40_000)]).subarray(9);
    const [a, b] = [octets.subarray(0, 3), octets.subarray(3, 16_000)];
    const [c, d] = [octets.subarray(16_000, 32_000), octets.subarray(32_000)];
    feed(frame(HEADERS, 1, 1, a), ...[b, [], c].map((part) => frame(CONTINUATION, 0, 1, part)));
    expect(testCall.events).toEqual([]);
    feed(frame(CONTINUATION, 4, 1, d));
    expect(testCall.events).toHaveLength(1);
    expect(testCall.events[0]).toMatch(/^headers :status 200 .* x-long y{40000} end$/);
  });

  test("splits a large header block into CONTINUATION frames", () => {
    const { call, frames, feed } = harness();
    const block = Uint8Array.from({ length: 40_000 }, (_, i) => i);
    call(Uint8Array.of(1), { head: block });
    const sent = frames();
    expect(sent.map(summarizeFrame)).toEqual(["HEADERS 1 16384", "CONT 1 16384", "CONT 1 7232", "DATA 1 1 end"]);
    expect(sent.map(({ flags }) => flags)).toEqual([0, 0, 4, 1]);
    expect(join(...sent.slice(0, 3).map(({ payload }) => payload))).toEqual(block);
    feed(settings([5, 20_000]));
    call(undefined, { head: block });
    expect(frames().map(({ flags, payload }) => [flags, payload.length])).toEqual([
      [1, 0],
      [1, 20_000],
      [4, 20_000],
    ]);
  });
});
