import { afterEach, describe, expect, test, vi } from "vitest";
import { CallFailure } from "../../../../src/transport/call-failure.ts";
import { createEncoder } from "../../../../src/transport/http2/hpack/encoder.ts";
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
import { turn } from "./fake-peer.ts";
import { completeEvents, requests, start } from "./test-session.ts";

afterEach(() => void vi.useRealTimers());

describe("connections", () => {
  test("opens a connection on the first call and reuses the connection", async () => {
    const { call, lines, accept } = start();
    expect(lines).toHaveLength(0);
    const testCall = call();
    const line = accept();
    const other = call();
    expect(await requests(line)).toEqual([1, 3]);
    line.send(responseFrames(3), responseFrames(1));
    expect([testCall.events, other.events]).toEqual([completeEvents, completeEvents]);
    expect(lines).toHaveLength(1);
  });

  test("tolerates a server that ignores an HPACK table size of 0", async () => {
    const { call, accept } = start();
    const calls = [call(), call(), call()];
    const peer = accept();
    await requests(peer);
    // Bun's HTTP/2 server does this.
    const encoder = createEncoder();
    for (const id of [1, 3, 5]) {
      peer.send(
        frame(HEADERS, 4, id, encoder.encode([...ok, "content-type", "application/grpc+proto"])),
        data(id, "answer"),
        frame(HEADERS, 5, id, encoder.encode([...good, "user-agent", "one"])),
      );
    }
    expect(encoder.table.length).toBeGreaterThan(0);
    expect(calls.map(({ events }) => events)).toEqual([completeEvents, completeEvents, completeEvents]);
  });

  test("queues calls until the connection is open", async () => {
    const { call, lines, accept } = start();
    const calls = [call(), call()];
    expect(lines).toHaveLength(1);
    accept().send(responseFrames(1), responseFrames(3));
    expect(calls.map(({ events }) => events)).toEqual([completeEvents, completeEvents]);
  });

  test("moves unprocessed calls to a new connection after GOAWAY", async () => {
    const { call, lines, accept } = start();
    const calls = [call(), call(), call()];
    const old = accept();
    await requests(old);
    old.send(goaway(2 ** 31 - 1));
    calls.push(call());
    expect(lines).toHaveLength(2);
    const line = accept();
    expect(await requests(line)).toEqual([1]);
    old.send(goaway(3), responseFrames(3));
    expect(await requests(line)).toEqual([3]);
    expect(old.done).not.toContain("end");
    old.send(responseFrames(1));
    expect(old.done).toContain("end");
    old.close();
    line.send(responseFrames(1), responseFrames(3));
    expect(calls.map(({ events }) => events)).toEqual(Array(4).fill(completeEvents));
  });

  test("reconnects on the next call after an idle connection is lost", async () => {
    const { call, lines, accept } = start();
    call();
    accept().send(responseFrames(1));
    lines[0]?.close();
    const testCall = call();
    accept().send(responseFrames(1));
    expect([lines.length, testCall.events]).toEqual([2, completeEvents]);
  });

  test("keeps the process alive only while calls are in flight", async () => {
    const { call, accept } = start();
    const testCall = call();
    const line = accept();
    line.send(responseFrames(1));
    await turn();
    expect(line.done).toEqual(["unref"]);
    const other = call();
    other.running.cancel();
    testCall.running.cancel();
    await turn();
    call();
    line.send(rst(5, 2));
    await turn();
    expect(line.done).toEqual(["unref", "ref", "unref", "ref", "unref"]);
  });

  test("close() destroys a half-closed connection", async () => {
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    const { session, call, accept } = start();
    call();
    const line = accept();
    line.send(goaway(1), responseFrames(1));
    await turn();
    expect(line.done).toEqual(["end", "unref"]);
    session.close();
    expect(line.done).toEqual(["end", "unref", "destroy"]);
    expect(vi.getTimerCount()).toBe(0);
  });

  test("destroys a connection that stays half-closed for one second", async () => {
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    const { call, accept } = start();
    call();
    const line = accept();
    line.send(data(0, "x"));
    await turn();
    expect(line.done).toEqual(["end", "unref"]);
    line.send(responseFrames(1));
    vi.advanceTimersByTime(1_000);
    expect(line.done.slice(2)).toEqual(["destroy"]);
    expect(vi.getTimerCount()).toBe(0);
  });

  test("clears all timers when the connection closes", () => {
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "setInterval", "clearInterval"] });
    const { call, accept } = start();
    call();
    const line = accept();
    expect(vi.getTimerCount()).toBe(1);
    line.send(goaway(0));
    const secondLine = accept();
    line.close();
    secondLine.close();
    expect(vi.getTimerCount()).toBe(0);
  });
});

describe("transparent retries", () => {
  test("makes at most four attempts after REFUSED_STREAM", async () => {
    const { call, lines, accept } = start();
    const testCall = call();
    const line = accept();
    for (const id of [1, 3, 5]) {
      line.send(rst(id, 7));
      expect(testCall.events).toEqual([]);
    }
    expect(await requests(line)).toEqual([1, 3, 5, 7]);
    line.send(rst(7, 7));
    expect(testCall.failure).toMatchObject({ kind: "refused", message: expect.stringMatching(/REFUSED_STREAM/) });
    expect(lines).toHaveLength(1);
  });

  test("does not retry partially answered, client-streaming or canceled calls", () => {
    const { call, lines, accept } = start();
    const [completed, pieces, canceled] = [call(), call("pieces"), call()];
    const line = accept();
    canceled.running.cancel();
    line.send(headers(1, ok), goaway(0));
    expect(completed.events).toEqual(["headers", "lost"]);
    expect(pieces.events).toEqual(["refused"]);
    expect(canceled.events).toEqual([]);
    expect(lines).toHaveLength(1);
  });

  test("retries only unsent calls when the connection is lost", async () => {
    const { call, lines, accept } = start();
    const first = call();
    const line = accept();
    line.send(settings([3, 1]));
    const waiting = [call(), call()];
    line.close(new CallFailure("lost", "ECONNRESET"));
    expect(first.failure).toMatchObject({ kind: "lost", message: "ECONNRESET" });
    expect(lines).toHaveLength(2);
    const next = accept();
    expect(await requests(next)).toEqual([1, 3]);
    next.send(responseFrames(1), responseFrames(3));
    expect(waiting.map(({ events }) => events)).toEqual([completeEvents, completeEvents]);
  });

  test("retries each queued call exactly once after GOAWAY", async () => {
    const { call, accept } = start();
    call();
    const line = accept();
    line.send(settings([3, 0]), responseFrames(1));
    call();
    call();
    call();
    line.send(goaway(2 ** 31 - 1));
    expect(await requests(accept())).toEqual([1, 3, 5]);
  });

  test("sends the same request body on a retry", async () => {
    const { call, accept } = start();
    const body = Uint8Array.from({ length: 50_000 }, (_, i) => i);
    call(body);
    const line = accept();
    line.send(goaway(0));
    await turn();
    const secondLine = accept();
    await turn();
    const pieces = secondLine.frames().filter(({ type }) => type === 0);
    expect(pieces.flatMap(({ payload }) => [...payload])).toEqual([...body]);
  });
});
