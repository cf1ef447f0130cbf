import { describe, expect, test } from "vitest";
import { double, int64 } from "../../../src/entries/main.ts";

const readDouble = (data: string | Uint8Array) => double("s").decode?.(Buffer.from(data));
const readInt64 = (data: string | Uint8Array) => int64("s").decode?.(Buffer.from(data));

function binaryDouble(value: number): Buffer {
  const data = Buffer.alloc(8);
  data.writeDoubleBE(value);
  return data;
}

// biome-ignore format: a table
const malformed = [
  "", " 1", "1 ", "1\n", "\ufeff1", "0x10", "1_000", "1,5", ".", "-", "e5", "1e", "1.2.3", "--1", "NaN", "-Infinity", "١",
  // These have eight bytes, as a binary number has.
  "21,53125", "Infinity", "infinity", "INFINITY", " 1234567", "1234567\n", "123456\r\n", "\t21.5312", "0x123456",
  "0x1A2B3C", "1_000_00", "1,234.50", "12:30:45", "21.5 °C", "12.5 kWh", "−21.53", "£1234.5", "$1234.50", '"21.531"',
  '{"n":12}', "[1,2,33]", "NaN     ", "no value", "Canceled", "APPROVED", ">1000.00", "CHF 12.5", "21.5\0\0\0\0",
  "1e999999", "NotFound", "12abCD#4", ">15.3331", "сбой", "a1b2c3d4", "N/A-N/A2", "        ",
];

describe("double", () => {
  test.each(["0", "-0", "+1", ".5", "5.", "007", "1e+21", "2.5E-3", "1e-999", "21.53125", "-1234567", "1.500000"])(
    "reads the text %s",
    (text) => expect(readDouble(text)).toBe(Number(text)),
  );

  test.each(malformed)("rejects the text %j", (text) => {
    expect(() => readDouble(text)).toThrow(TypeError);
  });

  test.each([
    [20.2, "@4333333"],
    [20.200000000000003, "@4333334"],
    [179.2, "@fffffff"],
    [179.20000000000002, "@ffffffg"],
    [10_171_187.2, "Acffffff"],
    [10_171_187.200000001, "Acfffffg"],
    [2_524_252.4, "ACB.3333"],
    [82_463_372_083.2, "B3333333"],
  ])("reads the binary %d, which is the text %s", (value, text) => {
    expect(binaryDouble(value).toString()).toBe(text);
    expect(readDouble(text)).toBe(value);
  });

  test.each([">x7#Qp2!", "A1b~Z{9k", "C9(kQ_e&", "Altkvffg", "m/;z9E$j", "F0\0\0\0\0\0\0"])(
    "reads %j as binary, because nobody writes that",
    (text) => expect(readDouble(text)).toBe(Buffer.from(text).readDoubleBE()),
  );

  test("reads every binary price and quotient in a sweep, and no text with a decimal comma", () => {
    const misread: unknown[] = [];
    for (let i = -10_000; i < 30_000; i++) {
      misread.push(...[i / 100, i / 7, i * 1_000.1].filter((value) => readDouble(binaryDouble(value)) !== value));
    }
    for (let i = 0; i < 2_000; i++) {
      const text = (10 + i / 23).toFixed(5).replace(".", ",");
      expect(() => readDouble(text), text).toThrow("decimal text");
    }
    expect(misread).toEqual([]);
  });
});

describe("int64", () => {
  test.each<[string, bigint]>([
    ["12345678", 12_345_678n],
    ["-1234567", -1_234_567n],
    ["+7", 7n],
    ["-0", 0n],
    ["42.0", 42n],
    ["123456.0", 123_456n],
    ["5.", 5n],
    ["1e3", 1_000n],
    [".042E+3", 42n],
    ["4200e-2", 42n],
    ["0e999999999999", 0n],
    ["9007199254740993.000", 9_007_199_254_740_993n],
    ["-9.223372036854775808e18", -(2n ** 63n)],
    [`${"0".repeat(100)}1`, 1n],
  ])("reads the text %s exactly", (text, value) => expect(readInt64(text)).toBe(value));

  test.each([...malformed, "21.53125", "0.5", "1e-1", "42.00000000000000000001", "5e-999999999999"])(
    "rejects the text %j",
    (text) => expect(() => readInt64(text)).toThrow(TypeError),
  );

  test.each(["9223372036854775808", "-9223372036854775809", "1e19", "1e999999999999"])(
    "rejects %s as too large",
    (text) => {
      expect(() => readInt64(text)).toThrow("outside the range");
    },
  );

  test("reads binary counters, timestamps and a hash whose bytes are printable", () => {
    const hash = Buffer.from("x7#Qp2!k").readBigInt64BE();
    for (const value of [0x3132_3334n, 1_782_900_000_123n, 1_782_900_000_123_456_789n, -42n, hash]) {
      const data = Buffer.alloc(8);
      data.writeBigInt64BE(value);
      expect(readInt64(data)).toBe(value);
    }
  });
});
