import { describe, expect, test } from "vitest";
import { stripBom } from "../../../../src/cli/encoding.ts";
import {
  parseIntegerLine,
  parseJsonLine,
  parseNumberLine,
  parseTextLine,
  toLineSchema,
} from "../../../../src/cli/produce/line-values.ts";
import { DanubeError } from "../../../../src/errors.ts";
import { schemaRejectedError } from "../../../../src/schema/encode.ts";
import { int64 } from "../../../../src/schema/primitives.ts";
import { thrown } from "../../../support/outcomes.ts";

const bytes = (text: string) => new TextEncoder().encode(text);
const broken = Uint8Array.of(0x61, 0xff);

describe("parseTextLine", () => {
  test.each(["", "a", " é ", "\ufeffa", "\0", "😀"])("decodes %j unchanged", (text) => {
    expect(parseTextLine(bytes(text))).toBe(text);
  });
});

describe("parseIntegerLine", () => {
  test.each<[string, bigint]>([
    ["0", 0n],
    ["-7", -7n],
    ["+7", 7n],
    [" 7\t", 7n],
    ["007", 7n],
    ["\ufeff7", 7n],
    ["9223372036854775807", 2n ** 63n - 1n],
    ["42.0", 42n],
  ])("parses %j", (text, value) => {
    expect(parseIntegerLine(bytes(text))).toBe(value);
  });

  test.each(["", " ", "x", "1.5", "1e-3", "0x10", "1 2", "--1", "7n", "1_000", "١"])("rejects %j", (text) => {
    expect(() => parseIntegerLine(bytes(text))).toThrow(/^expected an integer as decimal text, such as -12$/);
  });
});

describe("parseNumberLine", () => {
  test.each<[string, number]>([
    ["0", 0],
    ["-0", -0],
    ["1", 1],
    ["+1.5", 1.5],
    ["-.5", -0.5],
    ["5.", 5],
    ["1e3", 1_000],
    ["2.5E-3", 0.0025],
    [" 1 ", 1],
    ["1e-999", 0],
  ])("parses %j", (text, value) => {
    expect(parseNumberLine(bytes(text))).toBe(value);
  });

  test.each(["", " ", ".", "x", "0x10", "1,5", "1 2", "e5", "1e", "NaN", "inf", "-Infinity", "--1", "1n", "toString"])(
    "rejects %j",
    (text) => {
      expect(() => parseNumberLine(bytes(text))).toThrow(/^expected a number as decimal text, such as -12.5$/);
    },
  );

  test("rejects an out-of-range number instead of returning Infinity", () => {
    expect(() => parseNumberLine(bytes("-1e999"))).toThrow("too large for 64 bits");
  });

  test("keeps the error message short for a long line", () => {
    const { message } = thrown(() => parseNumberLine(bytes("x".repeat(10_000)))) as Error;
    expect(message.length).toBeLessThan(200);
  });
});

describe("parseJsonLine", () => {
  test.each(['{"a":[1,null]}', "5", '"x"', " true ", "null"])("parses %s", (text) => {
    expect(parseJsonLine(bytes(text))).toEqual(JSON.parse(text));
  });

  test("strips a byte order mark before parsing and sending", () => {
    expect(parseJsonLine(bytes("\ufeff[1]"))).toEqual([1]);
    expect(stripBom(bytes("\ufeff[1]"))).toEqual(bytes("[1]"));
    expect(stripBom(bytes("[1]"))).toEqual(bytes("[1]"));
    expect(stripBom(bytes(""))).toEqual(bytes(""));
  });

  test.each(["", "nope", "{", "{'a':1}", "1 2", "NaN"])("rejects %j", (text) => {
    expect(() => parseJsonLine(bytes(text))).toThrow(/^invalid JSON: ./);
  });
});

test.each([
  ["text", parseTextLine],
  ["integer", parseIntegerLine],
  ["number", parseNumberLine],
  ["JSON", parseJsonLine],
])("rejects invalid UTF-8 when parsing a line as %s", (_, read: (line: Uint8Array) => unknown) => {
  expect(() => read(broken)).toThrow("invalid UTF-8");
});

describe("toLineSchema", () => {
  test("encodes the parsed line using the wrapped schema", () => {
    const schema = toLineSchema(int64("n", { version: 3, register: "evolve" }), parseIntegerLine);
    expect(schema.encode(bytes("258"))).toEqual(bytes("258"));
    expect(schema).toMatchObject({ subject: "n", type: "number", version: 3, register: "evolve" });
    expect(schema.decode).toBeUndefined();
  });

  test("does not throw a TypeError for an invalid line", () => {
    const error = thrown(() => toLineSchema(int64("n"), parseIntegerLine).encode(bytes(String(2n ** 63n))));
    expect(error).not.toBeInstanceOf(TypeError);
    expect((error as Error).message).toContain("signed 64-bit integer");
  });

  test("rethrows a validation error from the schema unchanged", () => {
    const rejection = schemaRejectedError("s", "no");
    const schema = toLineSchema(
      {
        subject: "s",
        encode() {
          throw rejection;
        },
      },
      parseTextLine,
    );
    expect(thrown(() => schema.encode(bytes("x")))).toBe(rejection);
    expect(rejection).toBeInstanceOf(DanubeError);
  });
});
