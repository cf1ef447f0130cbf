import * as fc from "fast-check";
import { expect, test } from "vitest";
import { HpackError } from "../../../../src/transport/http2/hpack/hpack-error.ts";
import {
  maxInteger,
  maxIntegerLength,
  readInteger,
  writeInteger,
} from "../../../../src/transport/http2/hpack/integers.ts";
import { check } from "../../../support/property.ts";
import { hex } from "./hex.ts";

const read = (dump: string, prefixBits: number) =>
  readInteger({ bytes: hex(dump), offset: 0, end: hex(dump).length }, prefixBits);

test("round-trips integers with every prefix size", { tags: "slow" }, async () => {
  const bytes = new Uint8Array(16);
  const edge = fc.tuple(fc.nat(28), fc.nat(2)).map(([bits, delta]) => Math.min(2 ** bits + delta - 1, maxInteger));
  const values = fc.oneof(fc.nat(300), edge, fc.nat(maxInteger), fc.constant(maxInteger));
  const property = fc.property(fc.integer({ min: 1, max: 8 }), values, fc.nat(255), (prefixBits, value, octet) => {
    const pattern = (octet >> prefixBits) << prefixBits;
    const end = writeInteger(bytes, 1, pattern, prefixBits, value);
    expect(end - 1).toBeLessThanOrEqual(maxIntegerLength);
    expect((bytes[1] ?? 0) & ~((1 << prefixBits) - 1)).toBe(pattern);
    const cursor = { bytes, offset: 1, end };
    expect([readInteger(cursor, prefixBits), cursor.offset]).toEqual([value, end]);
  });
  await check(property, 20_000);
});

test("accepts an integer with trailing zero bytes (RFC 7541 §5.1)", () => {
  expect(read("1f80808000", 5)).toBe(31);
});

test.for([
  ["empty input", ""],
  ["a full prefix without a continuation byte", "1f"],
  ["a truncated continuation", "1f80"],
  ["too many continuation bytes", "1f8080808000"],
  ["a value above 32 bits", "1fffffffffff0f"],
  ["an endless continuation", `1f${"ff".repeat(1_000)}`],
] as const)("rejects %s when reading an integer", ([, dump]) => {
  expect(() => read(dump, 5)).toThrow(HpackError);
});
