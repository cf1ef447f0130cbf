import { createContextValues, type Interceptor, type UnaryRequest, type UnaryResponse } from "@connectrpc/connect";
import { expect, test } from "vitest";
import { mayBeStored } from "../../../src/cluster/errors/error-table.ts";
import { CallFailure } from "../../../src/transport/call-failure.ts";
import { toConnectError } from "../../../src/transport/connect/connect-errors.ts";
import { toCallFailure } from "../../../src/transport/connect/failure.ts";
import { failureTranslator } from "../../../src/transport/failure-translator.ts";
import { guardInterceptors } from "../../../src/transport/guard-interceptors.ts";

const contextValues = createContextValues().set(failureTranslator, (reason) =>
  toCallFailure(reason, { url: "http://broker:1", signal: undefined, hasReceivedHttp2: true }),
);
const request = { contextValues, header: new Headers(), method: { name: "SendMessage" } } as UnaryRequest;
const response = { stream: false } as UnaryResponse;

/** Runs a call whose interceptor throws while it is pending. */
function throwDuring(call: Promise<UnaryResponse>, error: Error) {
  const racing: Interceptor = (next) => (forwarded) => Promise.race([next(forwarded), Promise.reject(error)]);
  return guardInterceptors([racing], () => {}, mayBeStored)(() => call)(request);
}

const soon = () => new Promise<UnaryResponse>((resolve) => setTimeout(resolve, 5, response));

test("a pending call's response outweighs an interceptor's error", async () => {
  expect(await throwDuring(soon(), new Error("the log is full"))).toBe(response);
});

test("a TimeoutError abandons a pending call", async () => {
  await expect(throwDuring(soon(), new DOMException("late", "TimeoutError"))).rejects.toThrow("late");
});

test.for(["the send to /default/alerts timed out", "alert: no certificate", "ECONNREFUSED", "REFUSED_STREAM"])(
  "the text of a TimeoutError does not hide a pending call: %s",
  async (text) => {
    const error = new DOMException(text, "TimeoutError");
    await expect(throwDuring(soon(), error)).rejects.toMatchObject({ kind: "lost" });
  },
);

test("a repetition that was not sent does not hide a pending call", async () => {
  const unsent = toConnectError(new CallFailure("unreachable", "cannot connect"));
  await expect(throwDuring(new Promise(() => {}), unsent)).rejects.toMatchObject({ kind: "lost" });
});

test("any error ends a call that hangs", async () => {
  await expect(throwDuring(new Promise(() => {}), new Error("late"))).rejects.toThrow("late");
});
