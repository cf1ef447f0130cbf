import { Code, ConnectError } from "@connectrpc/connect";
import { describe, expect, test } from "vitest";
import { CallFailure, type FailureKind } from "../../../../src/transport/call-failure.ts";
import { type CallFacts, toCallFailure } from "../../../../src/transport/connect/failure.ts";
import { findCause, notHttp2Hint, plainWords } from "../../../../src/transport/error-causes.ts";

const url = "http://broker:6650";
const facts = (options: Partial<CallFacts> = {}): CallFacts => ({
  url,
  signal: undefined,
  spokeHttp2: true,
  ...options,
});

/** An error sent by the server, which has the status in its metadata. */
const said = (code: Code, message: string) => new ConnectError(message, code, { "grpc-status": String(code) });
/** An error generated on the client. */
const made = (code: Code, message: string, cause?: unknown) =>
  new ConnectError(message, code, undefined, undefined, cause);
const system = (message: string, code: string) => Object.assign(new Error(message), { code });

describe("toCallFailure", () => {
  test("returns a CallFailure unchanged", () => {
    const failure = new CallFailure("lost", "x");
    expect(toCallFailure(failure, facts({ signal: AbortSignal.abort() }))).toBe(failure);
  });

  test("unwraps a CallFailure from a ConnectError", () => {
    const dial = new CallFailure("unreachable", "cannot connect");
    expect(toCallFailure(made(Code.Internal, "wrapped", new Error("between", { cause: dial })), facts())).toBe(dial);
  });

  test("classifies any error as an abort if the signal is aborted", () => {
    const signal = AbortSignal.abort();
    const dial = new CallFailure("unreachable", "cannot connect");
    for (const reason of [
      made(Code.Canceled, "This operation was aborted"),
      made(Code.Internal, "x", dial),
      said(Code.NotFound, "x"),
      made(Code.DeadlineExceeded, "the operation timed out"),
      new Error("anything"),
    ]) {
      expect(toCallFailure(reason, facts({ signal }))).toMatchObject({ kind: "aborted", cause: reason });
    }
  });

  test("does not treat CANCELED as an abort unless the signal is aborted", () => {
    const { signal } = new AbortController();
    const killed = made(Code.Canceled, "http/2 stream closed with error code CANCEL (0x8)");
    expect(toCallFailure(killed, facts({ signal })).kind).toBe("lost");
  });

  const cases: [
    what: string,
    reason: unknown,
    kind: FailureKind,
    status?: Code | undefined,
    spokeHttp2?: boolean | undefined,
  ][] = [
    ["a gRPC status", said(Code.NotFound, "The producer with id 7 does not exist"), "status", Code.NotFound],
    ["UNAVAILABLE from the broker", said(Code.Unavailable, "served by another broker"), "status", Code.Unavailable],
    ["CANCELED from the broker", said(Code.Canceled, "shutting down"), "status", Code.Canceled],
    ["a status whose message mentions HTTP", said(Code.Internal, "HTTP 404 content-type"), "status", Code.Internal],
    ["a status whose message mentions REFUSED_STREAM", said(Code.Internal, "REFUSED_STREAM"), "status", Code.Internal],
    ["DEADLINE_EXCEEDED from the broker", said(Code.DeadlineExceeded, "too late"), "deadline"],
    ["a server-side timeout from tonic", said(Code.Canceled, "Timeout expired"), "deadline"],
    ["a client-side timeout", made(Code.DeadlineExceeded, "the operation timed out"), "deadline"],
    ["a client-side timeout before any HTTP/2 data", made(Code.DeadlineExceeded, "x"), "deadline", undefined, false],
    [
      "a refused stream in Node",
      made(Code.Internal, "http/2 stream closed with error code REFUSED_STREAM (0x7)"),
      "refused",
    ],
    [
      "a stream opened after GOAWAY in Bun",
      made(
        Code.Internal,
        "x",
        system("New streams cannot be created after receiving a GOAWAY", "ERR_HTTP2_GOAWAY_SESSION"),
      ),
      "refused",
    ],
    ["a killed server", made(Code.Canceled, "http/2 stream closed with error code CANCEL (0x8)"), "lost"],
    [
      "a connection that was reset",
      made(Code.Aborted, "read ECONNRESET", system("read ECONNRESET", "ECONNRESET")),
      "lost",
    ],
    ["Deno's premature close", made(Code.Unknown, "Premature close"), "lost"],
    ["an unknown error", new Error("who knows"), "lost"],
    ["a thrown string", "text", "lost"],
    ["HTTP 502 from a proxy", made(Code.Unavailable, "HTTP 502"), "status", Code.Unavailable],
    ["HTTP 503 from a proxy", made(Code.Unavailable, "HTTP 503"), "status", Code.Unavailable],
    ["HTTP 504 from a proxy", made(Code.Unavailable, "HTTP 504"), "status", Code.Unavailable],
    ["HTTP 429 from a proxy", made(Code.Unavailable, "HTTP 429"), "status", Code.Unavailable],
    ["HTTP 401 from a proxy", made(Code.Unauthenticated, "HTTP 401"), "status", Code.Unauthenticated],
    ["HTTP 403 from a proxy", made(Code.PermissionDenied, "HTTP 403"), "status", Code.PermissionDenied],
    ["HTTP 404 from a web server", made(Code.Unimplemented, "HTTP 404"), "garbled", Code.Unimplemented],
    ["HTTP 500 from a web server", made(Code.Unknown, "HTTP 500"), "garbled", Code.Unknown],
    [
      "HTTP 503 with a gRPC error status that Connect ignores",
      new ConnectError("HTTP 503", Code.Unavailable, { "grpc-status": "16", "grpc-message": "no%20token" }),
      "status",
      Code.Unauthenticated,
    ],
    [
      "HTTP 503 with gRPC status OK",
      new ConnectError("HTTP 503", Code.Unavailable, { "grpc-status": "0" }),
      "status",
      Code.Unavailable,
    ],
    ["an unexpected content type", made(Code.Unknown, "unexpected response content type text/html"), "garbled"],
    ["an invalid Content-Type header", made(Code.Internal, 'invalid Content-Type: "text/html"'), "garbled"],
    [
      "a response without a message",
      made(Code.Unimplemented, "protocol error: missing output message for unary method"),
      "lost",
    ],
    ["a response without a status", made(Code.Internal, "protocol error: missing status"), "lost"],
    ["a truncated response", made(Code.InvalidArgument, "protocol error: invalid framing"), "lost"],
    [
      "a protocol other than HTTP/2",
      made(Code.Internal, "Protocol error", system("Protocol error", "ERR_HTTP2_ERROR")),
      "garbled",
      undefined,
      false,
    ],
    ["a closed port behind a proxy", made(Code.Aborted, "socket hang up"), "silent", undefined, false],
    ["a connection that closes immediately", made(Code.Canceled, "CANCEL"), "silent", undefined, false],
    ["a closed connection with an unknown HTTP/2 state", made(Code.Canceled, "CANCEL"), "lost", undefined, undefined],
    [
      "a self-signed certificate",
      made(Code.Unavailable, "x", system("self-signed certificate", "DEPTH_ZERO_SELF_SIGNED_CERT")),
      "untrusted",
    ],
    ["a TLS alert", made(Code.Aborted, "x", new Error("tlsv1 alert unknown ca")), "untrusted"],
    ["a Deno permission error", made(Code.Internal, "x", new Error('Requires net access to "a:1"')), "forbidden"],
  ];

  test.each(cases)("classifies %s (case %#, %s)", (...[, reason, kind, status, ...spoke]) => {
    const given = spoke.length > 0 ? facts({ spokeHttp2: spoke[0] as boolean | undefined }) : facts();
    const failure = toCallFailure(reason, given);
    expect(failure).toBeInstanceOf(CallFailure);
    expect({ kind: failure.kind, status: failure.status }).toEqual({ kind, status });
    expect(failure.cause).toBeDefined();
  });

  test("keeps the broker's status message unchanged", () => {
    expect(toCallFailure(said(Code.NotFound, "The producer with id 7 does not exist"), facts()).message).toBe(
      "The producer with id 7 does not exist",
    );
  });

  test("includes the URL in client-side error messages", () => {
    for (const [, reason, kind, , spokeHttp2] of cases) {
      if (typeof reason === "object" && kind !== "status") {
        const { message } = toCallFailure(reason, facts({ spokeHttp2: spokeHttp2 ?? true }));
        expect(message.includes(url) || message.startsWith("the call timed out on the broker")).toBe(true);
      }
    }
  });

  test("suggests checking the URL scheme if the server does not support HTTP/2", () => {
    const silent = made(Code.Aborted, "socket hang up");
    expect(toCallFailure(silent, facts({ spokeHttp2: false })).message).toContain("https://");
    expect(toCallFailure(silent, facts({ spokeHttp2: false, url: "https://b:1" })).message).toContain(
      notHttp2Hint("https://b:1"),
    );
    expect(notHttp2Hint("https://b:1")).not.toBe(notHttp2Hint("http://b:1"));
  });
});

describe("plainWords", () => {
  test("joins the messages in the cause chain without duplicates", () => {
    const inner = system("connect ECONNREFUSED 127.0.0.1:1", "ECONNREFUSED");
    expect(plainWords(new Error("outer", { cause: new Error("connect ECONNREFUSED", { cause: inner }) }))).toBe(
      "outer: connect ECONNREFUSED: connect ECONNREFUSED 127.0.0.1:1",
    );
    expect(plainWords(new Error("same", { cause: new Error("same") }))).toBe("same");
  });

  test("appends the error code if the message does not contain it", () => {
    expect(plainWords(system("self-signed certificate", "SELF_SIGNED"))).toBe("self-signed certificate SELF_SIGNED");
    expect(plainWords(system("", "EPIPE"))).toBe("EPIPE");
  });

  test("omits the code prefix of a ConnectError", () => {
    expect(plainWords(new ConnectError("the words", Code.Internal))).toBe("the words");
  });

  test("strips OpenSSL error IDs and source locations", () => {
    const text =
      "80DB5EF07F7F0000:error:0A00010B:SSL routines:ssl3_get_record:wrong version number:../deps/ssl/record.c:355:\n";
    expect(plainWords(new Error(text))).toBe("SSL routines:ssl3_get_record:wrong version number");
  });

  test("handles non-Error values and cyclic causes", () => {
    expect(plainWords("text")).toBe("text");
    expect(plainWords(undefined)).toBe("undefined");
    const circle = new Error("round");
    circle.cause = new Error("and round", { cause: circle });
    expect(plainWords(circle)).toBe("round: and round");
  });
});

describe("findCause", () => {
  test("returns the first matching error in the cause chain", () => {
    const inner = new TypeError("inner");
    const outer = new Error("outer", { cause: inner });
    expect(findCause(outer, (cause) => cause instanceof Error)).toBe(outer);
    expect(findCause(outer, (cause) => cause instanceof TypeError)).toBe(inner);
    expect(findCause(outer, () => false)).toBeUndefined();
    expect(findCause("text", () => true)).toBeUndefined();
  });
});

test("plainWords() runs in linear time on a long error message", { timeout: 60_000 }, () => {
  // A backtracking regex would rescan the message from every position, which takes minutes.
  const words = "a".repeat(1_000_000);
  expect(plainWords(new Error(words))).toBe(words);
});
