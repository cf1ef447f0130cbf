import { describe, expect, test } from "vitest";
import {
  parse,
  parseChoice,
  parseDuration,
  parseInteger,
  UsageError,
  withUsageErrors,
} from "../../../src/cli/usage.ts";
import { DanubeError } from "../../../src/errors.ts";
import { optionError } from "../../../src/lib/error-details.ts";
import { rejection, thrown } from "../../support/outcomes.ts";

describe("parse", () => {
  const options = { name: { type: "string", short: "n" }, quiet: { type: "boolean" } } as const;
  const read = (...args: string[]) => parse({ args, allowPositionals: true, options });

  test("returns options and positional arguments", () => {
    const { values, positionals } = read("-n", "x", "topic", "--quiet", "--", "--name");
    expect({ ...values }).toEqual({ name: "x", quiet: true });
    expect(positionals).toEqual(["topic", "--name"]);
  });

  test.each([[["--nmae", "x"]], [["--name"]], [["--quiet=yes"]], [["-x"]]])("throws a UsageError for %j", (args) => {
    const error = thrown(() => read(...args));
    expect(error).toBeInstanceOf(UsageError);
    expect((error as Error).message).toContain((args[0] as string).replace(/=.*/, ""));
  });
});

describe("parseInteger", () => {
  test("parses integers", () => {
    expect(parseInteger("n", undefined, 5)).toBeUndefined();
    expect(["0", "7", "007", "9007199254740991"].map((text) => parseInteger("n", text, 0))).toEqual([
      0, 7, 7, 9_007_199_254_740_991,
    ]);
  });

  test.each(["", " 1", "1 ", "1.5", "-1", "+1", "1e3", "0x10", "١", "ten", "9007199254740992", "Infinity"])(
    "rejects %j",
    (text) => {
      const error = thrown(() => parseInteger("max-in-flight", text, 0));
      expect(error).toBeInstanceOf(UsageError);
      expect((error as Error).message).toContain("--max-in-flight");
    },
  );

  test("enforces the minimum", () => {
    expect(parseInteger("n", "3", 3)).toBe(3);
    expect(() => parseInteger("n", "2", 3)).toThrow(UsageError);
  });
});

test("duration() parses units and defaults to seconds", () => {
  const times = ["5s", "5", "1.5s", "200ms", "2m", "1h"].map((text) => parseDuration("for", text));
  expect(times).toEqual([5_000, 5_000, 1_500, 200, 120_000, 3_600_000]);
  expect(parseDuration("for", undefined)).toBeUndefined();
  for (const text of ["", "0s", "-1s", "5 s", "5d", "s", "1e3s", "0.1ms"]) {
    expect(thrown(() => parseDuration("for", text))).toBeInstanceOf(UsageError);
  }
});

describe("parseChoice", () => {
  test("accepts a listed choice or undefined", () => {
    expect(parseChoice("order", "key", ["key", "none"])).toBe("key");
    expect(parseChoice("order", undefined, ["key", "none"])).toBeUndefined();
  });

  test("lists the choices when rejecting a value", () => {
    for (const text of ["", "Key", "toString"]) {
      expect(() => parseChoice("order", text, ["key", "none"])).toThrow(UsageError);
      expect(() => parseChoice("order", text, ["key", "none"])).toThrow("--order must be one of key, none");
    }
  });
});

describe("withUsageErrors", () => {
  test("returns the result of a synchronous or asynchronous callback", async () => {
    expect(await withUsageErrors(() => 1)).toBe(1);
    expect(await withUsageErrors(async () => 2)).toBe(2);
  });

  test("converts the library's option errors to usage errors", async () => {
    const failingCalls = [
      () => {
        throw optionError("topic", "must be");
      },
      () => Promise.reject(optionError("topic", "must be")),
    ];
    for (const fn of failingCalls) {
      const error = await rejection(withUsageErrors(fn));
      expect(error).toBeInstanceOf(UsageError);
      expect((error as Error).message).toBe("TOPIC must be");
    }
  });

  test("rethrows other errors unchanged", async () => {
    const error = new DanubeError("TIMEOUT", "no");
    expect(await rejection(withUsageErrors(() => Promise.reject(error)))).toBe(error);
  });
});
