import { describe, expect, test } from "vitest";
import { CallFailure } from "../../../../src/entries/main.ts";
import {
  data,
  frame,
  goaway,
  good,
  HEADERS,
  headers,
  ok,
  responseFrames,
  rst,
  settings,
} from "../../../support/http2-frames.ts";
import type { FakeLine } from "./fake-peer.ts";
import { completeEvents, start } from "./test-session.ts";

describe("call failures", () => {
  const lost = new CallFailure("lost", "the wire was cut");

  const opened = (act: (line: FakeLine) => void) => (line: FakeLine) => {
    line.open();
    act(line);
  };

  test.each<[name: string, kind: string, text: RegExp, act: (line: FakeLine) => void]>([
    ["a failed connection attempt", "unreachable", /^no$/, (line) => line.close(new CallFailure("unreachable", "no"))],
    ["a TLS failure", "untrusted", /^no$/, (line) => line.close(new CallFailure("untrusted", "no"))],
    [
      "a connection that closes before any data arrives",
      "silent",
      /did not respond with HTTP\/2.*TLS/,
      (line) => {
        line.open(false);
        line.close();
      },
    ],
    [
      "an HTTP/1.1 response",
      "garbled",
      /did not respond with HTTP\/2/,
      (line) => {
        line.open(false);
        line.send(new TextEncoder().encode("HTTP/1.1 400 Bad Request\r\n\r\n"));
      },
    ],
    ["a broken connection", "lost", /^the wire was cut$/, opened((line) => line.close(lost))],
    ["a connection closed by the peer", "lost", /lost: the peer closed/, opened((line) => line.close())],
    ["a protocol error", "lost", /stream 0.*PROTOCOL_ERROR/, opened((line) => line.send(data(0, "x")))],
    ["RST_STREAM", "reset", /reset the call.*INTERNAL_ERROR/, opened((line) => line.send(rst(1, 2)))],
    ["RST_STREAM with CANCEL", "reset", /\(CANCEL\)/, opened((line) => line.send(rst(1, 8)))],
    [
      "a malformed response",
      "lost",
      /status 20 \(PROTOCOL_ERROR\)$/,
      opened((line) => line.send(headers(1, [":status", "20"]))),
    ],
    ["invalid HPACK", "lost", /COMPRESSION_ERROR/, opened((line) => line.send(frame(HEADERS, 4, 1, [0x80])))],
    [
      "a header bomb",
      "lost",
      /ENHANCE_YOUR_CALM/,
      opened((line) => line.send(frame(HEADERS, 4, 1, Array(9_000).fill(0x88)))),
    ],
  ])("reports %s as %s", (_, kind, text, act) => {
    const { call, lines } = start();
    const testCall = call();
    act(lines[0] as FakeLine);
    expect(testCall.failure).toMatchObject({ name: "CallFailure", kind, message: expect.stringMatching(text) });
    expect(testCall.events).toHaveLength(1);
    expect(lines).toHaveLength(1);
  });

  test('reports an immediate disconnect as "lost" if the broker has responded before', () => {
    const { call, lines, accept } = start();
    call();
    accept().send(responseFrames(1));
    lines[0]?.close();
    const testCall = call();
    lines[1]?.open(false);
    lines[1]?.close();
    expect(testCall.failure?.kind).toBe("lost");
  });

  test("keeps the connection open after a stream reset or a malformed response", () => {
    const { call, accept, lines } = start();
    const calls = [call(), call(), call()];
    accept().send(rst(1, 2), headers(3, ["x", "y"]), responseFrames(5));
    expect(calls.map(({ events }) => events)).toEqual([["reset"], ["lost"], completeEvents]);
    expect(lines).toHaveLength(1);
  });
});

describe("close", () => {
  test('fails in-flight calls on all connections as "lost"', () => {
    const { session, call, accept, lines } = start();
    const old = call();
    accept().send(goaway(2 ** 31 - 1));
    const testCall = call();
    accept().send(settings([3, 1]));
    const waiting = call();
    session.close();
    session.close();
    expect([old, testCall, waiting].map(({ events }) => events)).toEqual(Array(3).fill(["lost"]));
    expect(old.failure?.message).toMatch(/closed by the client/);
    expect(old.failure?.cause).toMatchObject({ message: "the connection was closed" });
    expect(lines.map(({ done }) => done.includes("destroy"))).toEqual([true, true]);
    expect(call().events).toEqual(["aborted"]);
    expect(lines).toHaveLength(2);
  });
});

test("delivers responses that end without separate trailers", () => {
  const { call, accept } = start();
  const [first, other] = [call(), call()];
  accept().send(headers(1, [...ok, ...good], true), headers(3, ok), data(3, "abc", true));
  expect([first.events, other.events]).toEqual([["headers end"], ["headers", "data 3 end"]]);
});
