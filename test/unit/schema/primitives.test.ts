import { describe, expect, test } from "vitest";
import { bytes, defaultSchema, double, int64, text } from "../../../src/schema/primitives.ts";
import type { Schema } from "../../../src/schema/schema.ts";
import { thrown } from "../../support/outcomes.ts";

const typeError = (fn: () => unknown) => {
  const error = thrown(fn);
  expect(error).toBeInstanceOf(TypeError);
  return (error as Error).message;
};

describe("registration", () => {
  test.each<[Schema<never, unknown>, string]>([
    [bytes("s"), "bytes"],
    [text("s"), "string"],
    [int64("s"), "number"],
    [double("s"), "number"],
  ])("case %#: the schema %s has a subject and a type but no definition", (schema, type) => {
    expect(schema).toMatchObject({ subject: "s", type });
    expect(schema.definition).toBeUndefined();
  });

  test("the default schema and bytes() without arguments have no subject", () => {
    expect(bytes().subject).toBeUndefined();
    expect(defaultSchema.subject).toBeUndefined();
  });

  test("validates schema options and names the invalid option in the error", () => {
    expect(text("s", { version: { min: 2 }, register: "evolve" })).toMatchObject({
      version: { min: 2 },
      register: "evolve",
    });
    expect(text("s", { version: 3, register: false })).toMatchObject({ version: 3, register: false });
    const invalidCases: [string, unknown][] = [
      ["version", { version: 0 }],
      ["version", { version: "newest" }],
      ["version", { version: 2 ** 32 }],
      ["version.min", { version: { min: 0 } }],
      ["min", { version: { max: 1 } }],
      ["register", { register: true }],
      ["register", { register: "always" }],
      ["versions", { versions: 1 }],
    ];
    for (const [name, options] of invalidCases) {
      for (const create of [text, int64, double, bytes]) {
        expect(typeError(() => create("s", options as never))).toContain(`"${name}"`);
      }
    }
  });

  test("rejects subjects that brokers cannot store", () => {
    for (const subject of ["", "/default/orders", "team/orders", "new orders", "_", "\ud800", 5, null]) {
      expect(typeError(() => text(subject as string))).toContain('"subject"');
    }
    for (const subject of ["orders", "orders-value", "com.example.Order", "日本"]) {
      expect(text(subject).subject).toBe(subject);
    }
  });
});

describe("bytes", () => {
  test("encodes bytes unchanged and returns a copy when decoding", () => {
    for (const schema of [bytes("s"), defaultSchema]) {
      for (const input of [new Uint8Array([1, 2, 3, 4]).subarray(1, 3), Buffer.from([1, 2, 3, 4]).subarray(1, 3)]) {
        const encoded = schema.encode(input);
        expect([...encoded]).toEqual([2, 3]);
        const decoded = schema.decode?.(encoded);
        input.fill(9);
        expect([...(decoded ?? [])]).toEqual([2, 3]);
      }
    }
  });

  test("rejects non-binary payloads", () => {
    const others = [null, undefined, 1, {}, [1], new Blob([])];
    for (const invalid of others) {
      expect(typeError(() => bytes("s").encode(invalid as never))).toContain('"payload"');
      expect(typeError(() => defaultSchema.encode(invalid as never))).toContain('"payload"');
    }
    expect(typeError(() => bytes("s").encode("text" as never))).toContain('"payload"');
  });
});

describe("text", () => {
  test("round-trips strings as UTF-8", () => {
    for (const schema of [text("s"), defaultSchema]) {
      expect([...schema.encode("é😀")]).toEqual([0xc3, 0xa9, 0xf0, 0x9f, 0x98, 0x80]);
      expect(schema.encode("")).toHaveLength(0);
      expect(typeError(() => schema.encode("half: \ud83d"))).toContain('"payload"');
    }
    for (const value of ["", "\ufeffmark", "漢字\0"]) {
      expect(text("s").decode?.(text("s").encode(value))).toBe(value);
    }
    expect(() => text("s").decode?.(new Uint8Array([0xff]))).toThrow(TypeError);
    expect(typeError(() => text("s").encode(5 as never))).toContain('"payload"');
  });
});

describe("int64", () => {
  test.each<[bigint | number, number[]]>([
    [0n, [0, 0, 0, 0, 0, 0, 0, 0]],
    [1, [0, 0, 0, 0, 0, 0, 0, 1]],
    [-1n, [255, 255, 255, 255, 255, 255, 255, 255]],
    [2n ** 63n - 1n, [127, 255, 255, 255, 255, 255, 255, 255]],
    [-(2n ** 63n), [128, 0, 0, 0, 0, 0, 0, 0]],
    [Number.MAX_SAFE_INTEGER, [0, 31, 255, 255, 255, 255, 255, 255]],
  ])("encodes %s as decimal text, and also reads its 8 big-endian bytes", (value, binary) => {
    const encoded = int64("s").encode(value);
    expect(new TextDecoder().decode(encoded)).toBe(String(value));
    expect(int64("s").decode?.(encoded)).toBe(BigInt(value));
    expect(int64("s").decode?.(Uint8Array.from(binary))).toBe(BigInt(value));
  });

  test("rejects values that are not 64-bit integers", () => {
    for (const invalid of [2n ** 63n, -(2n ** 63n) - 1n, 0.5, Number.NaN, 2 ** 53, "1", null, undefined, {}]) {
      expect(typeError(() => int64("s").encode(invalid as never))).toContain('"payload"');
    }
    expect(() => int64("s").decode?.(new Uint8Array(4))).toThrow("expected an integer");
  });
});

describe("double", () => {
  test("round-trips finite numbers as decimal text", () => {
    const texts = [1, -0, 21.5, 1e21, 1.5e-7].map((value) => new TextDecoder().decode(double("s").encode(value)));
    expect(texts).toEqual(["1", "-0", "21.5", "1e+21", "1.5e-7"]);
    for (const value of [0, -0, 0.1, 21.53125, Number.MAX_VALUE, Number.MIN_VALUE]) {
      expect(double("s").decode?.(double("s").encode(value))).toBe(value);
    }
    for (const value of [0, -0, 0.1, Number.MAX_VALUE, Number.NEGATIVE_INFINITY, Number.NaN]) {
      // Received payloads are views into a larger buffer.
      const padded = new Uint8Array(20);
      new DataView(padded.buffer).setFloat64(5, value);
      expect(double("s").decode?.(padded.subarray(5, 13))).toBe(value);
    }
    for (const invalid of ["1", 1n, null, undefined, Number.NaN, Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY]) {
      expect(typeError(() => double("s").encode(invalid as never))).toContain('"payload"');
    }
  });
});
