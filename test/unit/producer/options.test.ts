import { describe, expect, test } from "vitest";
import { reliable } from "../../../src/cluster/topics/dispatch.ts";
import {
  checkSendOptions,
  type ProducerOptions,
  resolveProducerOptions,
  type SendOptions,
} from "../../../src/producer/options.ts";
import { defaultSchema, text } from "../../../src/schema/primitives.ts";
import { thrown } from "../../support/outcomes.ts";

const topic = "/default/topic";
const defaults = { createTimeoutMs: 111, sendTimeoutMs: 222 };

function typeError(fn: () => unknown): string {
  const error = thrown(fn);
  expect(error).toBeInstanceOf(TypeError);
  return (error as Error).message;
}

const errorMessageFor = (options: unknown) =>
  typeError(() => resolveProducerOptions(options as ProducerOptions, defaults));
const findSendProblem = (options: unknown) => typeError(() => checkSendOptions(options as SendOptions));

const invalidIntegers = [0, -1, 1.5, "1", Number.NaN, null, 1n, Number.POSITIVE_INFINITY];

describe("producer option validation", () => {
  const invalidCases: [keyof ProducerOptions, unknown[]][] = [
    ["topic", [undefined, null, "", 1, {}, "/default/\ud800"]],
    ["name", ["", 1, null, "\udc00"]],
    ["schema", [null, "text", {}, { subject: "s" }, { encode: 1 }]],
    ["dispatch", ["", "Reliable", null, true, {}, { type: "non-reliable" }]],
    ["access", ["", "shared ", null, 1]],
    ["order", ["", "keys", null, 1]],
    ["resend", ["", "once", null, true]],
    ["maxInFlight", invalidIntegers],
    ["maxQueuedMessages", invalidIntegers],
    ["maxQueuedBytes", invalidIntegers],
    ["failoverHoldMs", invalidIntegers.filter((value) => value !== 0)],
    ["createTimeoutMs", invalidIntegers],
    ["sendTimeoutMs", invalidIntegers],
    ["signal", [null, {}, new AbortController(), "abort"]],
  ];

  test.each(invalidCases)("throws a TypeError for an invalid %s option", (name, values) => {
    for (const value of values) {
      expect(errorMessageFor({ topic, [name]: value })).toContain(`"${name}"`);
    }
  });

  test("rejects unknown producer options and non-object arguments", () => {
    expect(errorMessageFor({ topic, partition: 3 })).toContain('"partition"');
    for (const value of [undefined, null, topic, [topic]]) {
      errorMessageFor(value);
    }
  });
});

describe("resolveProducerOptions", () => {
  test("applies the defaults", () => {
    expect(resolveProducerOptions({ topic }, defaults)).toEqual({
      topic,
      name: "danube-js",
      schema: defaultSchema,
      partitions: undefined,
      grow: false,
      expectedSubscriptions: [],
      route: expect.any(Function),
      dispatch: undefined,
      defaultTtlMs: undefined,
      access: "shared",
      order: "partition",
      resend: "always",
      deduplicate: true,
      maxInFlight: 256,
      maxQueuedMessages: 65_536,
      maxQueuedBytes: 67_108_864,
      failoverHoldMs: 3_000,
      createTimeoutMs: 111,
      sendTimeoutMs: 222,
      signal: undefined,
    });
  });

  test("uses the provided values without mutating the options object", () => {
    const { signal } = new AbortController();
    const options = {
      topic,
      name: "n",
      schema: text("s"),
      partitions: 3,
      grow: true,
      route: () => 0,
      dispatch: "reliable",
      access: "exclusive",
      order: "key",
      resend: "never",
      deduplicate: false,
      maxInFlight: 1,
      maxQueuedMessages: 2,
      maxQueuedBytes: 3,
      failoverHoldMs: 0,
      createTimeoutMs: 4,
      sendTimeoutMs: 5,
      signal,
    } as const;
    expect(resolveProducerOptions(Object.freeze({ ...options }), defaults)).toEqual({
      ...options,
      expectedSubscriptions: [],
    });
  });

  test.each([
    [{ segmentSizeMb: 5, retentionSeconds: 60 }, undefined],
    [{ retention: "until-expired" }, 86_400_000],
    [{ retention: "until-expired", retentionSeconds: 60 }, 60_000],
  ] as const)("reliable(%j) gives messages a time to live of %s ms", (options, defaultTtlMs) => {
    const resolved = resolveProducerOptions({ topic, dispatch: reliable(options) }, defaults);
    expect([resolved.dispatch, resolved.defaultTtlMs]).toEqual(["reliable", defaultTtlMs]);
  });

  test("validates a retention that does not come from reliable()", () => {
    const dispatch = { ...reliable({ retention: "until-expired" }), retentionSeconds: 0 };
    expect(() => resolveProducerOptions({ topic, dispatch }, defaults)).toThrow('"retentionSeconds" must');
  });
});

describe("send option validation", () => {
  const invalidCases: [keyof SendOptions, unknown[]][] = [
    ["attributes", [null, "a=b", 1, true]],
    ["key", [null, 1, {}, "\ud83d"]],
    ["signal", [null, {}, "x"]],
    ["timeoutMs", invalidIntegers],
  ];

  test.each(invalidCases)("throws a TypeError for an invalid %s option", (name, values) => {
    for (const value of values) {
      expect(findSendProblem({ [name]: value })).toContain(`"${name}"`);
    }
  });

  test("rejects an attribute value that is not a well-formed string", () => {
    for (const value of [1, null, undefined, {}, [], true, "\ud800", "x\udfffy"]) {
      expect(findSendProblem({ attributes: { fine: "x", source: value } })).toContain('"attributes.source"');
    }
  });

  test("rejects an attribute name that is not well-formed Unicode", () => {
    expect(findSendProblem({ attributes: { "a\ud800": "x" } })).toContain('"attributes');
  });

  // Object.entries would silently drop their entries, or name them "0", "1", ….
  test("rejects attributes passed as a Map, a Headers object or an array", () => {
    for (const attributes of [new Map([["a", "b"]]), new Headers({ a: "b" }), ["a", "b"], [["a", "b"]]]) {
      expect(findSendProblem({ attributes })).toContain('"attributes"');
    }
  });

  test("rejects unknown send options and non-object arguments", () => {
    expect(findSendProblem({ atributes: {} })).toContain('"atributes"');
    for (const value of [null, "key", []]) {
      findSendProblem(value);
    }
  });

  test("accepts valid send options", () => {
    const { signal } = new AbortController();
    const attributes = { "": "", é: "漢😀", [" "]: " " };
    expect(() => checkSendOptions({ attributes, key: "", signal, timeoutMs: 1 })).not.toThrow();
    expect(() => checkSendOptions({ attributes: undefined, key: undefined, signal: undefined })).not.toThrow();
    expect(() => checkSendOptions({ attributes: Object.assign(Object.create(null), { a: "b" }) })).not.toThrow();
  });
});
