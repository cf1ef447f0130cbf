import { afterEach, beforeEach, expect, test, vi } from "vitest";
import type { MessageStream, StreamListener, UnaryListener } from "../../../../src/transport/broker-transport.ts";
import { CallFailure } from "../../../../src/transport/call-failure.ts";
import { inTurns } from "../../../../src/transport/connect/stream-limiter.ts";
import { anyRpc } from "../../support/unary-bytes.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** Creates a transport to a fake server that allows `allowed` concurrent calls and records them. */
function setUp(allowed: number) {
  const calls: UnaryListener[] = [];
  const streams: StreamListener[] = [];
  const canceled: unknown[] = [];
  let allow = (_: number) => {};
  const told: number[] = [];
  const transport = inTurns((_, { onMaxStreams }) => {
    allow = (count) => onMaxStreams?.(count);
    return {
      unary(_, listener) {
        calls.push(listener);
        return { cancel: () => void canceled.push(listener) };
      },
      stream(_, listener): MessageStream {
        streams.push(listener);
        return { taken() {}, cancel: () => void canceled.push(listener) };
      },
      close() {},
    };
  })("http://b", { onMaxStreams: (count) => void told.push(count) });
  allow(allowed);
  const request = { rpc: anyRpc, request: new Uint8Array(5), header: new Headers() };
  const call = () => {
    const came: unknown[] = [];
    const listener = {
      onAnswer: () => came.push("answer"),
      onFailure: (failure: CallFailure) => came.push(failure.kind),
    };
    return { came, ...transport.unary({ ...request, timeoutMs: 1_000 }, listener) };
  };
  const open = () => {
    const came: unknown[] = [];
    const listener = {
      onOpen: () => void came.push("open"),
      onMessage: () => void came.push("message"),
      onEnd: () => void came.push("end"),
      onFailure: (failure: CallFailure) => void came.push(failure.kind),
    };
    return { came, ...transport.stream({ ...request, timeoutMs: undefined }, listener) };
  };
  return { calls, streams, canceled, told, allow: (count: number) => allow(count), call, open };
}

const answer = new Uint8Array(5);

test("queues calls that exceed the concurrent stream limit", () => {
  const { calls, call, told, allow } = setUp(2);
  const all = Array.from({ length: 6 }, call);
  expect([calls.length, told]).toEqual([2, [2]]);
  calls[0]?.onAnswer(answer);
  calls[1]?.onFailure(new CallFailure("lost", "it was lost"));
  expect([calls.length, all.map(({ came }) => came)]).toEqual([4, [["answer"], ["lost"], [], [], [], []]]);
  all[2]?.cancel();
  all[2]?.cancel();
  expect(calls).toHaveLength(5);
  allow(3);
  expect(calls).toHaveLength(6);
});

test("never sends a queued call that is cancelled or times out", () => {
  const { calls, canceled, call, allow } = setUp(0);
  const [first, second] = [call(), call()];
  first.cancel();
  vi.advanceTimersByTime(1_100);
  allow(5);
  expect([first.came, second.came, calls, canceled]).toEqual([[], ["refused"], [], []]);
  expect(vi.getTimerCount()).toBe(0);
});

test("counts only open streams toward the concurrent stream limit", () => {
  const { calls, streams, call, open } = setUp(1);
  for (const end of [
    () => streams[0]?.onEnd(),
    () => streams[1]?.onFailure(new CallFailure("lost", "it was lost")),
    (cancel: () => void) => cancel(),
  ]) {
    const { came, cancel } = open();
    const before = calls.length;
    streams.at(-1)?.onOpen();
    streams.at(-1)?.onMessage(answer);
    const one = call();
    expect([came, calls.length]).toEqual([["open", "message"], before]);
    end(cancel);
    expect(calls).toHaveLength(before + 1);
    calls.at(-1)?.onAnswer(answer);
    expect(one.came).toEqual(["answer"]);
  }
});
