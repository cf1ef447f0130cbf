import { describe, expect, test } from "vitest";
import {
  checkBoolean,
  checkFunction,
  checkInteger,
  checkNonEmptyString,
  checkOneOf,
  checkOptions,
  checkSignal,
  checkString,
} from "../../../src/lib/check.ts";
import { thrown } from "../../support/outcomes.ts";

type Check = (value: unknown) => void;

// Each check with its valid and invalid values.
const checks: [name: string, check: Check, right: unknown[], wrong: unknown[]][] = [
  [
    "checkString",
    (value) => checkString("option", value),
    ["", "text", "é漢😀", "\0"],
    [undefined, null, 1, 1n, {}, [], true, Symbol("s"), () => {}, new String("x"), "\ud83d", "a\udc00b", "😀\ud83d"],
  ],
  ["checkNonEmptyString", (value) => checkNonEmptyString("option", value), ["x", " "], ["", undefined, null, "\udfff"]],
  [
    "checkInteger",
    (value) => checkInteger("option", value, 1, 10),
    [1, 5, 10],
    [0, 11, -1, 1.5, "5", 5n, undefined, null, Number.NaN, Number.POSITIVE_INFINITY, {}],
  ],
  [
    "checkInteger without an upper limit",
    (value) => checkInteger("option", value, 0),
    [0, Number.MAX_SAFE_INTEGER],
    [-1, Number.MAX_SAFE_INTEGER + 1, 1e300, Number.POSITIVE_INFINITY],
  ],
  ["checkBoolean", (value) => checkBoolean("option", value), [true, false], [0, 1, "true", undefined, null, {}]],
  ["checkFunction", (value) => checkFunction("option", value), [() => {}, async () => {}], [undefined, null, {}, "f"]],
  [
    "checkOneOf",
    (value) => checkOneOf("option", value, ["a", "b"]),
    ["a", "b"],
    ["c", "", "A", undefined, null, 0, ["a"], "toString"],
  ],
  [
    "checkSignal",
    (value) => checkSignal("option", value),
    [new AbortController().signal, AbortSignal.abort()],
    [undefined, null, {}, new AbortController(), { aborted: false }],
  ],
];

describe.each(checks)("%s", (_, check, valid, invalid) => {
  test("accepts valid values", () => {
    for (const value of valid) {
      expect(() => check(value)).not.toThrow();
    }
  });

  test("throws a TypeError that names the option if a value is invalid", () => {
    for (const value of invalid) {
      const error = thrown(() => check(value));
      expect(error).toBeInstanceOf(TypeError);
      expect((error as Error).message).toContain('"option"');
    }
  });
});

describe("error messages", () => {
  test("include the received value", () => {
    expect(() => checkString("name", null)).toThrow("; received null");
    expect(() => checkString("name", [1])).toThrow("; received an array");
    expect(() => checkInteger("count", "7", 1)).toThrow('; received "7"');
    expect(() => checkInteger("count", 0.5, 1)).toThrow("at least 1; received 0.5");
    expect(() => checkInteger("count", 11, 1, 10)).toThrow("at least 1 and at most 10; received 11");
    expect(() => checkOneOf("mode", "c", ["a", "b"])).toThrow('"mode" must be one of "a", "b"; received "c"');
  });

  test("truncate very long values", () => {
    expect((thrown(() => checkBoolean("flag", "x".repeat(1_000_000))) as Error).message.length).toBeLessThan(300);
  });
});

describe("checkOptions", () => {
  test("accepts an object with only known properties", () => {
    expect(() => checkOptions("the options", {}, ["a"])).not.toThrow();
    expect(() => checkOptions("the options", { a: undefined }, ["a", "b"])).not.toThrow();
  });

  test("reports an unknown property and lists the known ones", () => {
    expect(() => checkOptions("the options", { a: 1, tpoic: 1 }, ["a", "topic"])).toThrow(TypeError);
    expect(() => checkOptions("the options", { a: 1, tpoic: 1 }, ["a", "topic"])).toThrow(
      'unknown property "tpoic" in the options; expected one of "a", "topic"',
    );
  });

  test("rejects Object.prototype member names as unknown properties", () => {
    expect(() => checkOptions("the options", { toString: 1 }, ["a"])).toThrow('"toString"');
  });

  test("rejects non-objects", () => {
    for (const invalid of [null, undefined, [], "text", 1, () => {}]) {
      expect(() => checkOptions("the options", invalid, ["a"])).toThrow(TypeError);
    }
  });
});
