import { Code } from "@connectrpc/connect";
import { describe, expect, test } from "vitest";
import { classifyDisruption } from "../../../src/cluster/errors/disruption.ts";
import type { Action, Classification } from "../../../src/cluster/errors/error-table.ts";
import { DanubeError, type DanubeErrorCode, type SendOutcome } from "../../../src/errors.ts";
import { type ErrorDetails, withDetails } from "../../../src/lib/error-details.ts";
import { type ConsumerCall, classifyConsumerError } from "../../../src/provisioning/subscribe-errors.ts";
import { classifyRegistryError } from "../../../src/registry/errors.ts";
import { CallFailure, type FailureKind } from "../../../src/transport/call-failure.ts";
import { allRpcs, type Rpc } from "../../contract/errors/row.ts";
import { errorRows } from "../../contract/errors/rows.ts";
import { filled, spellings } from "../../contract/errors/wordings.ts";

// Tests error classification in isolation. test/contract/errors covers the same responses from brokers.

type AnyCall = Parameters<typeof classifyRegistryError>[0] | ConsumerCall;

const topic = "/default/orders";
const consumerCalls: readonly ConsumerCall[] = ["Subscribe", "ReceiveMessages"];
/** Ack failures are not classified. */
const isClassified = (rpc: Rpc): rpc is Exclude<Rpc, "Ack"> => rpc !== "Ack";
const allCalls: readonly AnyCall[] = allRpcs.filter(isClassified);
const isConsumerCall = (call: AnyCall): call is ConsumerCall => (consumerCalls as readonly string[]).includes(call);
const classify = (call: AnyCall, reason: unknown, resource = topic): Classification =>
  isConsumerCall(call) ? classifyConsumerError(call, reason, resource) : classifyRegistryError(call, reason, resource);
const status = (code: Code, message: string) => new CallFailure("status", message, { status: code });

describe("known broker errors and variants of their messages", () => {
  const actions = {
    none: ["fail", "health-check"],
    few: ["retry-limited"],
    time: ["locate", "retry", "retry-timed"],
  } as const;
  // The other rows are not failures, or are not reported to the caller: see cluster/routing/lookup.ts.
  const classifiedRows = errorRows.filter(({ status, error }) => status !== 0 && error);

  /** A crashed broker handler resets the stream without a status. */
  const failure = (code: Code, text: string) =>
    code === Code.Canceled ? new CallFailure("reset", text) : status(code, text);

  test.each(classifiedRows.map((row) => ({ row, name: row.id })))("classifies the broker error $name", ({ row }) => {
    for (const rpc of row.rpcs.filter(isClassified)) {
      for (const text of spellings(filled(row.message))) {
        const { error, action } = classify(rpc, failure(row.status as Code, text));
        const outcome = rpc === "SendMessage" ? row.error?.outcome : undefined;
        const { code, retryable } = error;
        expect({ rpc, text, code, retryable, outcome: error.outcome }).toEqual({
          ...{ rpc, text, code: row.error?.code },
          ...{ retryable: row.recovery !== "none", outcome },
        });
        expect(actions[row.recovery]).toContain(action);
      }
    }
  });
});

describe("other calls and partial error messages", () => {
  // biome-ignore format: one row per line
  test.each<[AnyCall, Code, string, DanubeErrorCode, Action]>([
    ["Subscribe", Code.PermissionDenied, "Not able to subscribe to the topic /default/a due to something new", "UNAVAILABLE", "locate"],
    ["TopicLookup", Code.PermissionDenied, "http://proxy:8080 answered with HTTP 403", "PERMISSION_DENIED", "fail"],
    ["CreateProducer", Code.Internal, "ProducerRequest.dispatch_strategy: invalid wire type: Varint (expected LengthDelimited)", "PROTOCOL", "fail"],
    ["CreateProducer", Code.Internal, "buffer underflow", "PROTOCOL", "fail"],
    ["CreateProducer", Code.Internal, "invalid tag value: 0", "PROTOCOL", "fail"],
    ["CreateProducer", Code.Internal, "invalid varint", "PROTOCOL", "fail"],
    ["SendMessage", Code.NotFound, "what is this", "UNAVAILABLE", "health-check"],
    ["RegisterSchema", Code.Internal, "raft propose failed: leader unknown (election in progress?)", "UNAVAILABLE", "locate"],
    ["DeleteSchemaVersion", Code.Internal, "metadata store: Unknown error occurred: connect to leader failed: transport error", "UNAVAILABLE", "locate"],
  ])('classifies a %s failure with status %s and message "%s"', (call, code, text, expected, action) => {
    expect(classify(call, status(code, text))).toMatchObject({ error: { code: expected }, action });
  });
});

describe("transport failures", () => {
  test("chooses the recovery action for a stream reset based on the RPC method", () => {
    const actionOf = (call: AnyCall) => classify(call, new CallFailure("reset", "RST_STREAM")).action;
    const calls = [
      "TopicLookup",
      "CreateProducer",
      "SendMessage",
      "Subscribe",
      "ReceiveMessages",
      "GetSchema",
    ] as const;
    expect(calls.map(actionOf)).toEqual([
      "retry-timed",
      "retry-timed",
      "retry-timed",
      "locate",
      "locate",
      "retry-limited",
    ]);
    expect(classify("SendMessage", new CallFailure("reset", "")).error).toMatchObject({
      code: "UNAVAILABLE",
      outcome: "unknown",
    });
  });

  // The outcome applies only to SendMessage. The failure's message has no effect.
  test.each<[FailureKind, ErrorDetails, DanubeErrorCode, Action, SendOutcome]>([
    ["unreachable", {}, "UNAVAILABLE", "locate", "not-sent"],
    ["silent", {}, "UNAVAILABLE", "locate", "unknown"],
    ["refused", {}, "UNAVAILABLE", "retry", "not-sent"],
    ["lost", {}, "UNAVAILABLE", "locate", "unknown"],
    ["reset", { resetCode: 12 }, "PERMISSION_DENIED", "fail", "unknown"],
    ["deadline", {}, "TIMEOUT", "locate", "unknown"],
    ["aborted", {}, "CANCELED", "fail", "unknown"],
    ["untrusted", {}, "PROTOCOL", "fail", "not-sent"],
    ["forbidden", { httpStatus: 407 }, "UNAUTHENTICATED", "fail", "not-sent"],
    ["forbidden", {}, "PERMISSION_DENIED", "fail", "not-sent"],
    ["garbled", {}, "PROTOCOL", "fail", "unknown"],
  ])("classifies a failure of kind %s with details %o", (kind, details, code, action, outcome) => {
    for (const call of allCalls) {
      const { error, ...verdict } = classify(
        call,
        withDetails(new CallFailure(kind, "HTTP 407 INADEQUATE_SECURITY"), details),
      );
      expect({ call, code: error.code, outcome: error.outcome, ...verdict }).toEqual({
        ...{ call, code, action },
        outcome: call === "SendMessage" ? outcome : undefined,
      });
      expect(error.retryable).toBe(action !== "fail");
    }
  });
});

describe("unrecognized error messages", () => {
  test.each<[Code, DanubeErrorCode, Action]>([
    [Code.Unavailable, "UNAVAILABLE", "locate"],
    [Code.Canceled, "UNAVAILABLE", "locate"],
    [Code.Aborted, "UNAVAILABLE", "locate"],
    [Code.DeadlineExceeded, "TIMEOUT", "locate"],
    [Code.ResourceExhausted, "UNAVAILABLE", "retry-limited"],
    [Code.Unauthenticated, "UNAUTHENTICATED", "fail"],
    [Code.Unimplemented, "UNSUPPORTED", "fail"],
    [Code.DataLoss, "PROTOCOL", "fail"],
    // Not a gRPC status code.
    [99 as Code, "PROTOCOL", "fail"],
  ])("maps status %s to %s", (code, expected, action) => {
    expect(classify("TopicLookup", status(code, "what is this"))).toMatchObject({ error: { code: expected }, action });
  });

  test("requests a producer health check when SendMessage fails with PERMISSION_DENIED", () => {
    for (const text of ["", "Unable to publish the message: the disk is full", "something else altogether"]) {
      expect(classify("SendMessage", status(Code.PermissionDenied, text))).toMatchObject({
        action: "health-check",
        error: { code: "PERMISSION_DENIED", outcome: "rejected" },
      });
    }
  });

  test("returns a valid recovery action for every SendMessage status code", () => {
    const numbers = Object.values(Code).filter((code) => typeof code === "number");
    for (const code of [...numbers, 0, 99]) {
      const { error, action } = classify("SendMessage", status(code, "what is this"));
      expect(error).toBeInstanceOf(DanubeError);
      expect(["fail", "retry-limited", "retry", "locate", "health-check"]).toContain(action);
      expect(error.message).toContain("what is this");
    }
  });

  test("does not retry PERMISSION_DENIED for calls other than SendMessage", () => {
    for (const call of allCalls.filter((other) => other !== "SendMessage")) {
      expect(classify(call, status(Code.PermissionDenied, "no"))).toMatchObject({
        action: "fail",
        error: { code: "PERMISSION_DENIED", retryable: false },
      });
    }
  });
});

// Broker errors quote user-chosen names, which may contain the keywords that the rules match.
describe("keywords in topic and subscription names", () => {
  const topicName = "/default/exclusive-offers";

  test('ignores the word "exclusive" in a topic name when classifying a producer error', () => {
    const text = `Not able to create the Producer: ${topicName} could not be locked`;
    expect(classify("CreateProducer", status(Code.PermissionDenied, text), topicName)).toMatchObject({
      action: "retry-limited",
      error: { code: "UNAVAILABLE" },
    });
  });

  test('reports CONSUMER_LIMIT for a subscription named "exclusive"', () => {
    const text = `Not able to subscribe to the topic ${topic} due to Consumer limit per subscription reached on topic ${topic} subscription exclusive. Current: 2, Limit: 2`;
    expect(classify("Subscribe", status(Code.PermissionDenied, text))).toMatchObject({
      error: { code: "CONSUMER_LIMIT" },
    });
  });

  test('repeats the lookup for an unloaded topic whose name contains "exclusive"', () => {
    const text = `Not able to subscribe to the topic ${topicName} due to Topic ${topicName} not found in registry`;
    expect(classify("Subscribe", status(Code.PermissionDenied, text), topicName)).toMatchObject({
      action: "locate",
      error: { code: "UNAVAILABLE" },
    });
  });
});

describe("schema errors that quote the payload", () => {
  test.each([...new Set(errorRows.map(({ message }) => filled(message)))].filter((text) => !/schema_id/.test(text)))(
    'reports SCHEMA_REJECTED for the payload "%s"',
    (payload) => {
      const text = `schema validation failed: "${payload}" is not of type "integer"`;
      expect(classify("SendMessage", status(Code.InvalidArgument, text))).toMatchObject({
        action: "fail",
        error: { code: "SCHEMA_REJECTED", outcome: "rejected" },
      });
    },
  );

  test("reports SCHEMA_REJECTED if the error is too large to read, but not if the server has reset the call", () => {
    const failure = (kind: FailureKind) => withDetails(new CallFailure(kind, "ENHANCE_YOUR_CALM"), { resetCode: 11 });
    expect(classify("SendMessage", failure("lost"))).toMatchObject({
      action: "fail",
      error: { code: "SCHEMA_REJECTED", outcome: "rejected" },
    });
    expect(classify("SendMessage", failure("reset")).error).toMatchObject({ code: "UNAVAILABLE", outcome: "unknown" });
  });

  test("retries a schema version that may not have reached the topic's owner", () => {
    const text = "schema validation failed: schema_id 3 version 2 is not registered";
    expect(classify("SendMessage", status(Code.InvalidArgument, text))).toMatchObject({
      action: "retry-limited",
      error: { code: "SCHEMA_REJECTED", outcome: "rejected" },
    });
  });
});

describe("disruptions", () => {
  const unavailableRows = errorRows.filter(
    ({ status, rpcs }) => status === Code.Unavailable && !rpcs.includes("ReceiveMessages"),
  );

  test.each(unavailableRows)("does not mistake the broker's response $id for a lost broker", ({ id, message }) => {
    const expected = id === "create-namespace" ? undefined : "move";
    expect(classifyDisruption(status(Code.Unavailable, filled(message)))).toBe(expected);
  });

  test("counts a proxy's UNAVAILABLE as a lost broker", () => {
    expect(classifyDisruption(status(Code.Unavailable, "no healthy upstream"))).toBe("lost-broker");
  });
});

describe("send outcome", () => {
  test('reports the outcome "unknown" only if the broker may have accepted the message', () => {
    const outcome = (code: Code, text = "x") => classify("SendMessage", status(code, text)).error.outcome;
    for (const code of [Code.NotFound, Code.PermissionDenied, Code.Unauthenticated, Code.OutOfRange]) {
      expect(outcome(code, "message length too large")).toBe("rejected");
    }
    expect(outcome(Code.InvalidArgument, "Message size 9 exceeds maximum allowed 8 for topic /a/b")).toBe("rejected");
    for (const code of [
      Code.Unavailable,
      Code.Canceled,
      Code.Aborted,
      Code.DeadlineExceeded,
      Code.Unknown,
      Code.Internal,
    ]) {
      expect(outcome(code)).toBe("unknown");
    }
    // After a disk error, the message stays in the broker's buffer.
    const diskFull = "WAL error: wal write failed: I/O error: wal flush failed: No space left on device";
    expect(outcome(Code.PermissionDenied, `Unable to publish the message: ${diskFull}`)).toBe("unknown");
    // The broker writes the log in a different task from the one that responds.
    expect(outcome(Code.PermissionDenied, "Unable to publish the message: wal writer channel closed")).toBe("unknown");
  });
});

describe("error classification", () => {
  test("includes the RPC method, topic and broker's message in the error", () => {
    const failure = status(Code.NotFound, "The producer with id 7 does not exist");
    const { error } = classify("SendMessage", failure);
    expect(error.message).toBe(`SendMessage for ${topic}: The producer with id 7 does not exist`);
    expect(error.cause).toBe(failure);
  });

  test("returns a non-retryable DanubeError unchanged", () => {
    const error = new DanubeError("UNAUTHENTICATED", "no token");
    const classification = classify("SendMessage", error);
    expect(classification.action).toBe("fail");
    expect(classification.error).toBe(error);
  });

  test("maps an unexpected exception to PROTOCOL without a retry", () => {
    for (const reason of [new Error("bug"), "text", undefined, null]) {
      const classification = classify("SendMessage", reason);
      expect(classification).toMatchObject({ action: "fail", error: { code: "PROTOCOL" } });
    }
  });
});
