import { describe, expect, test, vi } from "vitest";
import { closedError, DanubeError, type DanubeErrorCode, isDanubeError, withOutcome } from "../../src/errors.ts";
import { CallFailure } from "../../src/transport/call-failure.ts";

// The type ensures that every code is listed.
const retryableByDefault: Record<DanubeErrorCode, boolean> = {
  INVALID_TOPIC: false,
  NAMESPACE_NOT_FOUND: false,
  TOPIC_NOT_FOUND: false,
  TOPIC_CONFLICT: false,
  DISPATCH_MISMATCH: false,
  SCHEMA_NOT_FOUND: false,
  SCHEMA_MISMATCH: false,
  SCHEMA_INCOMPATIBLE: false,
  SCHEMA_REJECTED: false,
  EXCLUSIVE_PRODUCER: false,
  EXCLUSIVE_CONSUMER: false,
  PRODUCER_LIMIT: false,
  CONSUMER_LIMIT: false,
  MESSAGE_TOO_LARGE: false,
  UNAUTHENTICATED: false,
  PERMISSION_DENIED: false,
  TIMEOUT: true,
  UNAVAILABLE: true,
  CANCELED: false,
  CLOSED: false,
  QUEUE_FULL: true,
  UNSUPPORTED: false,
  HANDLER_FAILED: false,
  PROTOCOL: false,
};
const codes = Object.entries(retryableByDefault) as [DanubeErrorCode, boolean][];

/** Loads a second copy of the module, as when it is installed from both npm and JSR. */
async function secondCopy(): Promise<typeof import("../../src/errors.ts")> {
  vi.resetModules();
  return import("../../src/errors.ts");
}

describe("DanubeError", () => {
  test.each(codes)("the error code %s has retryable set to %s by default", (code, retryable) => {
    expect(new DanubeError(code, "why")).toMatchObject({ code, retryable, message: "why", name: "DanubeError" });
    expect(new DanubeError(code, "why", { retryable: !retryable }).retryable).toBe(!retryable);
  });

  test("extends Error with a stack trace and the name DanubeError", () => {
    const error = new DanubeError("CLOSED", "the producer is closed");
    expect(error).toBeInstanceOf(Error);
    expect(String(error)).toBe("DanubeError: the producer is closed");
    expect(error.stack).toContain("errors.test.ts");
  });

  test("sets the cause property only if a cause is provided", () => {
    const cause = new Error("below");
    expect(new DanubeError("PROTOCOL", "x", { cause }).cause).toBe(cause);
    expect("cause" in new DanubeError("PROTOCOL", "x")).toBe(false);
    expect(new DanubeError("PROTOCOL", "x", { cause: null }).cause).toBeNull();
  });

  test("sets the outcome property only if an outcome is provided", () => {
    expect(new DanubeError("TIMEOUT", "x").outcome).toBeUndefined();
    expect(new DanubeError("TIMEOUT", "x", { outcome: "unknown" }).outcome).toBe("unknown");
    const caught = new DanubeError("UNAVAILABLE", "x", { outcome: "unknown", retryable: false });
    expect(new DanubeError(caught.code, "order 7", caught)).toMatchObject({ outcome: "unknown", retryable: false });
  });

  test("does not expose its brand symbol as an enumerable property", () => {
    const error = new DanubeError("TIMEOUT", "x");
    expect(Object.getOwnPropertySymbols({ ...error })).toEqual([]);
  });

  test("includes the message and a summary of the cause in its JSON form", () => {
    const jsonRoundTrip = (error: DanubeError) => JSON.parse(JSON.stringify(error));
    const expected = { name: "DanubeError", code: "TIMEOUT", message: "x", retryable: true };
    expect(jsonRoundTrip(new DanubeError("TIMEOUT", "x"))).toEqual(expected);
    const cause = new DanubeError("UNAVAILABLE", "below", { cause: new Error("further below") });
    expect(jsonRoundTrip(new DanubeError("TIMEOUT", "x", { cause, outcome: "unknown" }))).toEqual({
      ...expected,
      outcome: "unknown",
      cause: { name: "DanubeError", code: "UNAVAILABLE", message: "below" },
    });
    const lost = new CallFailure("lost", "the connection was lost");
    expect(jsonRoundTrip(new DanubeError("TIMEOUT", "x", { cause: lost })).cause).toEqual({
      name: "CallFailure",
      message: "the connection was lost",
    });
    class Special extends DanubeError {
      readonly extra: number = 1;
    }
    expect(jsonRoundTrip(new Special("TIMEOUT", "x"))).toEqual({ ...expected, extra: 1 });
  });

  test("omits third-party error messages from its JSON form", () => {
    const serializeCause = (cause: unknown) => {
      const text = JSON.stringify(new DanubeError("UNAUTHENTICATED", "the token function failed", { cause }));
      expect(text).not.toContain("hunter2");
      return JSON.parse(text).cause;
    };
    const secret = "client_secret=hunter2";
    expect(serializeCause(new TypeError(secret, { cause: new Error(secret) }))).toEqual({ name: "TypeError" });
    const connectionRefused = Object.assign(new Error(secret), { code: "ECONNREFUSED", config: { data: secret } });
    expect(serializeCause(connectionRefused)).toEqual({ name: "Error", code: "ECONNREFUSED" });
    for (const value of [secret, { message: secret }, null, 1n, Symbol(secret), Object.create(null), () => secret]) {
      expect(serializeCause(value)).toEqual(expect.any(Object));
    }
  });
});

describe("two copies of the module", () => {
  test("recognizes errors created by another copy of the module", async () => {
    const copy = await secondCopy();
    expect(copy.DanubeError).not.toBe(DanubeError);
    const [localError, foreignError] = [new DanubeError("CLOSED", "x"), new copy.DanubeError("CLOSED", "x")];
    expect(foreignError instanceof DanubeError).toBe(true);
    expect(localError instanceof copy.DanubeError).toBe(true);
    expect(isDanubeError(foreignError)).toBe(true);
    expect(copy.isDanubeError(localError)).toBe(true);
  });

  test("instanceof with a subclass matches only instances of that subclass", async () => {
    const copy = await secondCopy();
    class Special extends DanubeError {}
    const special = new Special("CLOSED", "x");
    expect(special instanceof Special).toBe(true);
    expect(special instanceof DanubeError).toBe(true);
    expect(special instanceof copy.DanubeError).toBe(true);
    expect(new DanubeError("CLOSED", "x") instanceof Special).toBe(false);
    expect(new copy.DanubeError("CLOSED", "x") instanceof Special).toBe(false);
    expect((new Error("x") as unknown) instanceof Special).toBe(false);
  });
});

describe("isDanubeError", () => {
  test("returns false for lookalike objects and other values", () => {
    const lookalike = { name: "DanubeError", code: "CLOSED", message: "x", retryable: false };
    for (const value of [lookalike, new Error("x"), null, undefined, "DanubeError", 1, () => {}]) {
      expect(isDanubeError(value)).toBe(false);
      expect((value as unknown) instanceof DanubeError).toBe(false);
    }
  });
});

describe("withOutcome", () => {
  test("copies the error and changes only the outcome", () => {
    const cause = new Error("below");
    const error = new DanubeError("PROTOCOL", "why", { cause, retryable: true, outcome: "not-sent" });
    const copy = withOutcome(error, "unknown");
    expect(copy).not.toBe(error);
    expect(copy).toMatchObject({ code: "PROTOCOL", message: "why", retryable: true, outcome: "unknown" });
    expect(copy.cause).toBe(cause);
    expect(error.outcome).toBe("not-sent");
  });
});

test("closedError() includes the name of the closed resource in the message", () => {
  expect(closedError("the client")).toMatchObject({ code: "CLOSED", outcome: undefined, retryable: false });
  expect(closedError("the client").message).toContain("the client");
});
