import { Code, ConnectError } from "@connectrpc/connect";
import { describe, expect, test } from "vitest";
import { createCredentials } from "../../../src/cluster/auth/credentials.ts";
import { redact } from "../../../src/cluster/errors/redact.ts";
import { CallFailure } from "../../../src/transport/call-failure.ts";

const hide = (text: string) => text.replaceAll("canary", "[secret]");

describe("redact", () => {
  test("returns a failure unchanged if it contains no secrets", () => {
    const failure = new CallFailure("lost", "the connection was lost", { cause: new Error("ECONNRESET") });
    expect(redact(failure, hide)).toBe(failure);
  });

  test("removes secrets and metadata from a failure", () => {
    const metadata = new Headers({ "x-heard": "canary" });
    const cause = new ConnectError("no canary\n", Code.NotFound, metadata);
    const failure = redact(new CallFailure("status", "no canary\n", { status: 5, metadata, cause }), hide);
    expect(failure).toMatchObject({ kind: "status", status: 5, message: "no [secret] " });
    expect([failure.metadata, failure.cause]).toEqual([undefined, undefined]);
  });

  test("unwraps a ConnectError cause and redacts nested failures", () => {
    const userError = new TypeError("of a user's interceptor");
    const connectError = new ConnectError("internal", Code.Internal, undefined, undefined, userError);
    expect(redact(new CallFailure("lost", "lost", { cause: connectError }), hide).cause).toBe(userError);
    const inner = new CallFailure("status", "canary", { status: 3, metadata: new Headers() });
    const { cause } = redact(new CallFailure("status", "", { status: 5, cause: inner }), hide);
    expect(cause).toMatchObject({ message: "[secret]", status: 3, metadata: undefined });
  });

  test.each([
    ["a secret", new Error("for canary")],
    ["terminal escape sequences", new Error("\u001b[2J")],
    ["a nested ConnectError", new Error("x", { cause: new ConnectError("y") })],
  ])("drops a cause that contains %s", (_, cause) => {
    expect(redact(new CallFailure("lost", "lost", { cause }), hide).cause).toBeUndefined();
  });

  test("handles cyclic causes and non-string messages", () => {
    const connect = new ConnectError("x");
    connect.cause = connect;
    const failure = new CallFailure("lost", "lost");
    failure.cause = failure;
    const malformedError = Object.assign(new Error("x"), { message: undefined });
    for (const cause of [connect, failure, malformedError, new CallFailure("lost", "inner", { cause: failure })]) {
      expect(redact(new CallFailure("lost", "lost", { cause }), hide).message).toBe("lost");
    }
  });

  test("keeps a cause with a multi-line message", () => {
    const cause = new Error("one\ntwo");
    expect(redact(new CallFailure("lost", "lost", { cause }), hide).cause).toBe(cause);
  });

  test.each([
    [
      'JSON Schema validation failed: "secret\nthing" is not of type "integer"',
      "JSON Schema validation failed (configure",
    ],
    ["invalid number 'secret\nthing'", "invalid number (the payload must be"],
  ])("removes payload data from the broker's validation error %j", (reason, start) => {
    const { message } = redact(new CallFailure("status", `schema validation failed: ${reason}`, { status: 3 }), hide);
    expect(message).toContain(`schema validation failed: ${start}`);
    expect(message).not.toContain("thing");
  });
});

describe("credentials.redact()", () => {
  const getToken = async (credentials: ReturnType<typeof createCredentials>) => {
    const result = credentials.authorization("https://broker:1");
    return typeof result === "function" ? result(new AbortController().signal) : result;
  };

  test("redacts the current token and previous tokens", async () => {
    let tokenCalls = 0;
    const credentials = createCredentials(async () => ({ token: `token-number-${++tokenCalls}`, expiresAtMs: 0 }), {
      allowInsecure: false,
    });
    await getToken(credentials);
    await getToken(credentials);
    expect(credentials.redact("token-number-1, token-number-2 and token-number-3")).toBe(
      "[secret], [secret] and token-number-3",
    );
  });

  test("does not redact a very short token", async () => {
    const credentials = createCredentials("a", { allowInsecure: false });
    await getToken(credentials);
    expect(credentials.redact("a broker's words")).toBe("a broker's words");
  });

  test("remembers only the eight most recent tokens", async () => {
    let tokenCalls = 0;
    const credentials = createCredentials(async () => ({ token: `<token-${++tokenCalls}>`, expiresAtMs: 0 }), {
      allowInsecure: false,
    });
    for (let i = 0; i < 20; i++) {
      await getToken(credentials);
    }
    expect(credentials.redact("<token-20> <token-13> <token-12>")).toBe("[secret] [secret] <token-12>");
  });
});
