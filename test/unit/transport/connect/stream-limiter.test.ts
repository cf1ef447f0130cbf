import { afterEach, beforeEach, expect, test, vi } from "vitest";
import type { MessageStream, StreamListener, UnaryListener } from "../../../../src/transport/broker-transport.ts";
import { CallFailure } from "../../../../src/transport/call-failure.ts";
import { withStreamLimit } from "../../../../src/transport/connect/stream-limiter.ts";
import { anyRpc } from "../../../support/unary-bytes.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** Creates a transport to a fake server that allows `allowed` concurrent calls and records them. */
function setUp(allowed: number) {
  const calls: UnaryListener[] = [];
  const streams: StreamListener[] = [];
  const canceled: unknown[] = [];
  let allow = (_: number) => {};
  const reportedLimits: number[] = [];
  const transport = withStreamLimit((_, { onMaxStreams }) => {
    allow = (count) => onMaxStreams?.(count);
    return {
      unary(_, listener) {
        calls.push(listener);
        return { cancel: () => void canceled.push(listener) };
      },
      stream(_, listener): MessageStream {
        streams.push(listener);
        return { release() {}, cancel: () => void canceled.push(listener) };
      },
      close() {},
    };
  })("http://b", { onMaxStreams: (count) => void reportedLimits.push(count) });
  allow(allowed);
  const request = { rpc: anyRpc, request: new Uint8Array(5), header: new Headers() };
  const call = () => {
    const events: unknown[] = [];
    const listener = {
      onResponse: () => events.push("answer"),
      onFailure: (failure: CallFailure) => events.push(failure.kind),
    };
    return { events, ...transport.unary({ ...request, timeoutMs: 1_000 }, listener) };
  };
  const open = () => {
    const events: unknown[] = [];
    const listener = {
      onOpen: () => void events.push("open"),
      onMessage: () => void events.push("message"),
      onEnd: () => void events.push("end"),
      onFailure: (failure: CallFailure) => void events.push(failure.kind),
    };
    return { events, ...transport.stream(request, listener) };
  };
  return { calls, streams, canceled, reportedLimits, allow: (count: number) => allow(count), call, open };
}

const response = new Uint8Array(5);

test("queues calls that exceed the concurrent stream limit", () => {
  const { calls, call, reportedLimits, allow } = setUp(2);
  const all = Array.from({ length: 6 }, call);
  expect([calls.length, reportedLimits]).toEqual([2, [2]]);
  calls[0]?.onResponse(response);
  calls[1]?.onFailure(new CallFailure("lost", "it was lost"));
  expect([calls.length, all.map(({ events }) => events)]).toEqual([4, [["answer"], ["lost"], [], [], [], []]]);
  all[2]?.cancel();
  all[2]?.cancel();
  expect(calls).toHaveLength(5);
  allow(3);
  expect(calls).toHaveLength(6);
});

test("never sends a queued call that is canceled or times out", () => {
  const { calls, canceled, call, allow } = setUp(0);
  const [first, second] = [call(), call()];
  first.cancel();
  vi.advanceTimersByTime(1_100);
  allow(5);
  expect([first.events, second.events, calls, canceled]).toEqual([[], ["refused"], [], []]);
  expect(vi.getTimerCount()).toBe(0);
});

test("counts only open streams toward the concurrent stream limit", () => {
  const { calls, streams, call, open } = setUp(1);
  for (const end of [
    () => streams[0]?.onEnd(),
    () => streams[1]?.onFailure(new CallFailure("lost", "it was lost")),
    (cancel: () => void) => cancel(),
  ]) {
    const { events, cancel } = open();
    const before = calls.length;
    streams.at(-1)?.onOpen();
    streams.at(-1)?.onMessage(response);
    const testCall = call();
    expect([events, calls.length]).toEqual([["open", "message"], before]);
    end(cancel);
    expect(calls).toHaveLength(before + 1);
    calls.at(-1)?.onResponse(response);
    expect(testCall.events).toEqual(["answer"]);
  }
});
