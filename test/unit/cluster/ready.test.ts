import { Code } from "@connectrpc/connect";
import { describe, expect, test } from "vitest";
import { waitForAnySeed } from "../../../src/cluster/health/ready.ts";
import { DanubeError } from "../../../src/errors.ts";
import { CallFailure } from "../../../src/transport/call-failure.ts";
import { rejection } from "../../support/outcomes.ts";
import { brokerClient } from "../../support/scripted-brokers.ts";

/** Fake brokers that fail with the given error, or succeed if it is `undefined`. */
function fakeBrokers(responses: Record<string, Error | undefined>) {
  const calls: string[] = [];
  const brokers = brokerClient(({ url, method }) => {
    calls.push(`${method} ${url}`);
    const failure = responses[url];
    if (failure) {
      throw failure;
    }
    return {};
  });
  return { calls, brokers };
}

const open = new AbortController().signal;
const unreachable = (url: string) => new CallFailure("unreachable", `cannot connect to ${url}`);

describe("waitForAnySeed", () => {
  test("resolves as soon as one seed broker responds", async () => {
    const fake = fakeBrokers({ a: unreachable("a"), b: undefined, c: undefined });
    await waitForAnySeed(["a", "b", "c"], fake.brokers, 1_000, open);
    expect(fake.calls).toEqual(["HealthCheck a", "HealthCheck b"]);
  });

  test("includes the failure of every seed broker in the error", async () => {
    const fake = fakeBrokers({ a: unreachable("a"), b: unreachable("b") });
    const error = await rejection(waitForAnySeed(["a", "b"], fake.brokers, 1_000, open));
    expect(error).toBeInstanceOf(DanubeError);
    expect(error).toMatchObject({ code: "UNAVAILABLE", retryable: true });
    expect((error as Error).message).toMatch(/cannot connect to a.*cannot connect to b/);
    expect((error as { cause: AggregateError }).cause.errors).toHaveLength(2);
    expect(fake.calls).toHaveLength(2);
  });

  test.each([
    [new CallFailure("status", "Invalid token", { status: Code.Unauthenticated }), "UNAUTHENTICATED"],
    [new CallFailure("garbled", "a web server"), "PROTOCOL"],
    [new CallFailure("untrusted", "another authority"), "PROTOCOL"],
    [new CallFailure("deadline", "did not respond in time"), "UNAVAILABLE"],
    [new DanubeError("UNAUTHENTICATED", "not without TLS"), "UNAUTHENTICATED"],
  ])("maps %s to %s", async (failure, code) => {
    const error = await rejection(waitForAnySeed(["a"], fakeBrokers({ a: failure }).brokers, 1_000, open));
    expect(error).toMatchObject({ code });
    expect((error as { cause: Error }).cause).toBeInstanceOf(DanubeError);
  });

  test("rejects with a retryable error if any seed broker has a transient failure", async () => {
    const fake = fakeBrokers({ a: new CallFailure("garbled", "a web server"), b: unreachable("b") });
    const error = await rejection(waitForAnySeed(["a", "b"], fake.brokers, 1_000, open));
    expect(error).toMatchObject({ code: "UNAVAILABLE", retryable: true });
    expect((error as Error).message).toContain("a web server");
  });

  test("rejects with CANCELED and aborts pending calls when the signal aborts", async () => {
    const signals: AbortSignal[] = [];
    const brokers = brokerClient(({ signal }) => {
      signals.push(signal);
      return new Promise(() => {});
    });
    const closing = new AbortController();
    const response = waitForAnySeed(["a"], brokers, 1_000, closing.signal);
    closing.abort();
    expect(await rejection(response)).toMatchObject({ code: "CANCELED" });
    expect(signals.map((signal) => signal.aborted)).toEqual([true]);
  });
});
