import { describe, expect, test } from "vitest";
import {
  data,
  goaway,
  headers,
  ok,
  ping,
  responseFrames,
  settings,
  settingsAck,
  summarizeFrame,
} from "../../../support/http2-frames.ts";
import { harness } from "./harness.ts";

test("sends the connection preface without waiting for the peer", () => {
  const { frames, events } = harness({ streamWindow: 70_000, connectionWindow: 100_000 }, false);
  const sent = frames();
  expect(sent.map(summarizeFrame)).toEqual(["SETTINGS", "WINDOW 0 34465"]);
  // HEADER_TABLE_SIZE 0, ENABLE_PUSH 0, INITIAL_WINDOW_SIZE 70,000, MAX_HEADER_LIST_SIZE 65,536.
  expect([...(sent[0]?.payload ?? [])]).toEqual([
    ...[0, 1, 0, 0, 0, 0],
    ...[0, 2, 0, 0, 0, 0],
    ...[0, 4, 0, 1, 0x11, 0x70],
    ...[0, 6, 0, 1, 0, 0],
  ]);
  expect(events).toEqual([]);
});

test("sends a request without waiting for the peer's SETTINGS", () => {
  const { call, sent, feed, events } = harness({}, false);
  const testCall = call(Uint8Array.of(1, 2));
  expect(sent()).toEqual(["SETTINGS", "WINDOW 0 16711681", "HEADERS 1 1", "DATA 1 2 end"]);
  feed(settings(), settingsAck, responseFrames(1));
  expect(sent()).toEqual(["SETTINGS ack"]);
  expect(events).toEqual(["begin"]);
  expect(testCall.events.at(-1)).toBe("headers grpc-status 0 end");
});

test("assigns consecutive odd stream IDs", () => {
  const { call, sent } = harness();
  call();
  call(Uint8Array.of(1));
  call(undefined, { more: true });
  expect(sent()).toEqual(["HEADERS 1 1 end", "HEADERS 3 1", "DATA 3 1 end", "HEADERS 5 1"]);
});

test("streams a request body in chunks", () => {
  const { connection, call, sent } = harness();
  const testCall = call(undefined, { more: true });
  connection.write(testCall.stream, Uint8Array.of(1, 2, 3), false);
  connection.write(testCall.stream, new Uint8Array(0), false);
  connection.write(testCall.stream, undefined, true);
  connection.write(testCall.stream, Uint8Array.of(4), false);
  expect(sent()).toEqual(["HEADERS 1 1", "DATA 1 3", "DATA 1 0 end"]);
  const other = call(undefined, { more: true });
  connection.write(other.stream, Uint8Array.of(1, 2, 3), true);
  expect(sent()).toEqual(["HEADERS 3 1", "DATA 3 3 end"]);
  expect([testCall.events, other.events]).toEqual([["drain"], ["drain"]]);
});

test("acknowledges SETTINGS before sending frames that use the new settings", () => {
  const { feed, sent, call, events } = harness({}, false);
  feed(settings([1, 0]));
  call();
  expect(sent().slice(2)).toEqual(["SETTINGS ack", "HEADERS 1 1 end"]);
  feed(settingsAck, settings([1, 4_096], [0x77, 5]), settings());
  expect(sent()).toEqual(["SETTINGS ack", "SETTINGS ack"]);
  expect(events).toEqual(["table 0", "begin", "table 4096"]);
});

test("applies both values if HEADER_TABLE_SIZE occurs twice in one SETTINGS frame", () => {
  const { feed, events } = harness();
  feed(settings([1, 10], [1, 4_096]));
  expect(events).toEqual(["table 10", "table 4096"]);
});

test("echoes the payload of a PING in the acknowledgement", () => {
  const { connection, feed, frames } = harness();
  feed(ping([8, 7, 6, 5, 4, 3, 2, 1]));
  const [pong] = frames();
  expect([pong?.flags, ...(pong?.payload ?? [])]).toEqual([1, 8, 7, 6, 5, 4, 3, 2, 1]);
  connection.ping();
  const [sentFrame] = frames();
  expect([sentFrame?.type, sentFrame?.flags, sentFrame?.payload.length]).toEqual([6, 0, 8]);
  feed(ping(sentFrame?.payload, true));
  expect(frames()).toEqual([]);
});

describe("connection close", () => {
  test("fails open and queued calls when the connection closes", () => {
    const { connection, call, feed, events, socket, sent } = harness();
    feed(settings([3, 1]));
    const [first, waiting] = [call(), call()];
    sent();
    connection.handleClose();
    connection.handleClose();
    expect([first.events, waiting.events]).toEqual([["failed lost"], ["failed refused"]]);
    expect(events).toEqual(["end Error"]);
    expect(socket.ended).toBe(1);
    expect(call().events).toEqual(["failed refused"]);
    connection.cancel(first.stream);
    connection.write(first.stream, Uint8Array.of(1), true);
    connection.ping();
    feed(goaway(0, 1), responseFrames(1));
    connection.handleDrain();
    expect(sent()).toEqual([]);
    expect([first.events, waiting.events, events]).toEqual([["failed lost"], ["failed refused"], ["end Error"]]);
  });

  test('fails calls as "lost" if the connection closes in the middle of a frame', () => {
    const { connection, call, feed, events } = harness();
    const testCall = call();
    feed(headers(1, ok), data(1, "abc").subarray(0, 10));
    const cause = new Error("ECONNRESET");
    connection.handleClose(cause);
    connection.handleClose(new Error("again"));
    expect(testCall.events.slice(1)).toEqual(["failed lost"]);
    expect(testCall.failure?.cause).toBe(cause);
    expect(events).toEqual(["end Error"]);
  });

  test("does not notify a call that another call's failure handler has canceled", () => {
    const { connection, call } = harness();
    const others: ReturnType<typeof call>[] = [];
    connection.request(Uint8Array.of(0x82), undefined, false, {
      onHeaders() {},
      onData() {},
      onFailure: () => void others.forEach(({ stream }) => void connection.cancel(stream)),
    });
    others.push(call(), call());
    connection.handleClose();
    expect(others.map(({ events }) => events)).toEqual([[], []]);
  });
});
