import { Code, type Interceptor } from "@connectrpc/connect";
import { expect, test } from "vitest";
import { Discovery } from "../../../gen/danube/danube_api_pb.ts";
import { untilAborted } from "../../../src/lib/abort.ts";
import { CallFailure } from "../../../src/transport/call-failure.ts";
import { createInterceptedUnary } from "../../../src/transport/socket/intercepted-unary.ts";
import { createSessionFactory } from "../../../src/transport/socket/transport.ts";
import { fakePeer } from "./socket/fake-peer.ts";

const unreachable = () => Promise.reject(new Error("no call is expected"));

function call(interceptor: Interceptor, signal?: AbortSignal, timeoutMs?: number) {
  const session = createSessionFactory(fakePeer().dial)("http://broker.test", {});
  const { unary } = createInterceptedUnary("http://broker.test", session, [interceptor]);
  return unary(Discovery.method.topicLookup, signal, timeoutMs, undefined, {});
}

test("an interceptor's signal aborts when its call has succeeded", async () => {
  let signal: AbortSignal | undefined;
  await call(() => async (request) => {
    ({ signal } = request);
    expect(signal.aborted).toBe(false);
    return {} as never;
  });
  expect(signal?.aborted).toBe(true);
});

test("an interceptor's signal follows the caller's signal and timeout", async () => {
  const waits: Interceptor =
    () =>
    ({ signal }) =>
      untilAborted(signal).then(unreachable);
  await expect(call(waits, AbortSignal.abort())).rejects.toMatchObject({ code: Code.Canceled });
  await expect(call(waits, undefined, 1)).rejects.toMatchObject({ code: Code.DeadlineExceeded });
});

test("a reset after the deadline is a timeout, even before the timer has fired", async () => {
  const resets: Interceptor = () => () => {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10);
    return Promise.reject(new CallFailure("reset", "the peer reset the stream"));
  };
  await expect(call(resets, undefined, 1)).rejects.toMatchObject({ code: Code.DeadlineExceeded });
  await expect(call(resets, undefined, 60_000)).rejects.toThrow("the peer reset the stream");
});
