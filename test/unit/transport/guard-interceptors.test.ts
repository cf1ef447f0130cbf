import type { Interceptor, UnaryRequest, UnaryResponse } from "@connectrpc/connect";
import { expect, test } from "vitest";
import { guardInterceptors } from "../../../src/transport/guard-interceptors.ts";

const request = { header: new Headers(), method: { name: "SendMessage" } } as UnaryRequest;
const response = { stream: false } as UnaryResponse;

/** Runs a call whose interceptor throws while it is pending. */
function throwDuring(call: Promise<UnaryResponse>, error: Error) {
  const racing: Interceptor = (next) => (forwarded) => Promise.race([next(forwarded), Promise.reject(error)]);
  return guardInterceptors([racing], () => {})(() => call)(request);
}

const soon = () => new Promise<UnaryResponse>((resolve) => setTimeout(resolve, 5, response));

test("a pending call's response outweighs an interceptor's error", async () => {
  expect(await throwDuring(soon(), new Error("the log is full"))).toBe(response);
});

test("a TimeoutError abandons a pending call", async () => {
  await expect(throwDuring(soon(), new DOMException("late", "TimeoutError"))).rejects.toThrow("late");
});

test("any error ends a call that hangs", async () => {
  await expect(throwDuring(new Promise(() => {}), new Error("late"))).rejects.toThrow("late");
});
