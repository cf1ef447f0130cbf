import { describe, expect, test } from "vitest";
import { createDecoder, type DecoderOptions } from "../../../../src/transport/http2/hpack/decoder.ts";
import { createEncoder } from "../../../../src/transport/http2/hpack/encoder.ts";
import type { FieldList } from "../../../../src/transport/http2/hpack/field.ts";
import { HpackError } from "../../../../src/transport/http2/hpack/hpack-error.ts";
import { hex } from "./hex.ts";

const decoderOf = (options: Partial<DecoderOptions> = {}) =>
  createDecoder({ maxTableSize: 4_096, maxListSize: 10_000, ...options });

/** Decodes a block and returns its fields or the error code. */
function attempt(dump: string, options?: Partial<DecoderOptions>): FieldList | string {
  try {
    return decoderOf(options).decode(hex(dump));
  } catch (error) {
    return error instanceof HpackError ? error.code : `not an HpackError: ${error}`;
  }
}

describe("invalid HPACK blocks", () => {
  test.for([
    ["index 0", "80"],
    ["an index beyond the static and dynamic tables", "be"],
    ["an unknown name index in an indexed literal", "7f00 0161"],
    ["an unknown name index in a literal without indexing", "0f80 01 0161"],
    ["a field without a value", "4001 61"],
    ["a field without a name or value", "40"],
    ["a string that is longer than the block", "4001 6105 6161"],
    ["an unterminated string length", "4001 617f ffff ffff ffff"],
    ["invalid Huffman code in a value", "4001 6181 18"],
    ["invalid Huffman code in a name", "4081 1801 61"],
    ["a table size update after a field", "8220"],
    ["a table size update at the end of the block", "4001 6101 6120"],
    ["a table size above the limit", "3fe2 1f"],
    ["an unterminated table size", "3fff ffff ffff"],
  ] as const)("rejects %s", ([, dump]) => {
    expect(attempt(dump)).toBe("COMPRESSION_ERROR");
  });

  test("rejects a nonzero table size if the limit is 0", () => {
    expect(attempt("20", { maxTableSize: 0 })).toEqual([]);
    expect(attempt("2020 88", { maxTableSize: 0 })).toEqual([":status", "200"]);
    expect(attempt("21", { maxTableSize: 0 })).toBe("COMPRESSION_ERROR");
    // Indexing a field is not an error, but the field is not stored.
    expect(attempt("4001 6101 62", { maxTableSize: 0 })).toEqual(["a", "b"]);
    expect(attempt("4001 6101 62be", { maxTableSize: 0 })).toBe("COMPRESSION_ERROR");
  });

  test("rejects all further blocks once the dynamic table may be corrupt", () => {
    const decoder = decoderOf();
    expect(() => decoder.decode(hex("be"))).toThrow(HpackError);
    expect(() => decoder.decode(hex("82"))).toThrow(HpackError);
    const withoutTable = decoderOf({ maxTableSize: 0, maxListSize: 50 });
    expect(() => withoutTable.decode(hex("8282"))).toThrow(HpackError);
    expect(withoutTable.decode(hex("82"))).toEqual([":method", "GET"]);
  });
});

describe("the HPACK decoder", () => {
  test("accepts multiple table size updates at the start of a block", () => {
    const decoder = decoderOf();
    decoder.decode(hex("4001 6101 62 4001 6301 64"));
    expect(decoder.table.size).toBe(68);
    expect(decoder.decode(hex("3f15 be"))).toEqual(["c", "d"]);
    expect([decoder.table.size, decoder.table.maxSize]).toEqual([34, 52]);
    expect(decoder.decode(hex("20 3fe1 1f 82"))).toEqual([":method", "GET"]);
    expect([decoder.table.size, decoder.table.maxSize]).toEqual([0, 4_096]);
  });

  test("resolves a name reference to an entry that is being evicted (RFC 7541 §4.4)", () => {
    const decoder = decoderOf({ maxTableSize: 40 });
    decoder.decode(hex("4001 6101 62"));
    expect(decoder.decode(hex("7e01 63"))).toEqual(["a", "c"]);
    expect(decoder.table.get(0)).toEqual({ name: "a", value: "c" });
    expect(decoder.table.length).toBe(1);
  });

  test("empties the dynamic table when an entry is larger than the table", () => {
    const decoder = decoderOf({ maxTableSize: 40 });
    decoder.decode(hex("4001 6101 62"));
    expect(decoder.decode(hex("4001 61 0a 6363 6363 6363 6363 6363"))).toEqual(["a", "cccccccccc"]);
    expect([decoder.table.length, decoder.table.size]).toEqual([0, 0]);
  });

  test("preserves value bytes, field order and duplicate fields", () => {
    const value = String.fromCharCode(...Array.from({ length: 256 }, (_, octet) => octet));
    const fields = ["b", value, "a", "1", "b", "", "a", "1"];
    expect(decoderOf().decode(createEncoder().encode(fields))).toEqual(fields);
  });

  test("decodes a block from the middle of a buffer", () => {
    expect(decoderOf().decode(hex("ffff 8286 ffff"), 2, 4)).toEqual([":method", "GET", ":scheme", "http"]);
  });
});

describe("the header list size limit", () => {
  test.for([
    ["the number of fields", "82".repeat(100), 100 * 42],
    ["the length of a value", `4001 617f 69 ${"61".repeat(232)}`, 265],
    ["repeated references to a table entry", `4001 6120 ${"61".repeat(32)} ${"be".repeat(10)}`, 11 * 65],
  ] as const)("rejects a header list that is too large because of %s", ([, dump, size]) => {
    expect(attempt(dump, { maxListSize: size })).toBeInstanceOf(Array);
    expect(attempt(dump, { maxListSize: size - 1 })).toBe("LIST_TOO_LARGE");
  });

  test("enforces the limit to the exact byte", () => {
    for (const value of ["", "a", "a".repeat(500), "<".repeat(500)]) {
      for (const name of ["x", "content-type"]) {
        const block = createEncoder().encode([":status", "200", name, value]);
        const size = 42 + name.length + value.length + 32;
        const decode = (maxListSize: number) => decoderOf({ maxListSize }).decode(block);
        expect(decode(size)).toHaveLength(4);
        expect(() => decode(size - 1)).toThrow(expect.objectContaining({ code: "LIST_TOO_LARGE" }));
      }
    }
  });

  test("stops decoding an HPACK bomb as soon as it exceeds the limit", () => {
    const decoder = decoderOf({ maxListSize: 16_384 });
    // Half a million references to a field of 4,000 bytes would expand to two gigabytes.
    const bomb = new Uint8Array(500_000).fill(0xbe);
    // A decoder that read to the end would fail on this invalid index instead.
    bomb[bomb.length - 1] = 0x80;
    decoder.decode(createEncoder({ indexed: new Set(["a"]) }).encode(["a", "b".repeat(4_000)]));
    expect(() => decoder.decode(bomb)).toThrow(expect.objectContaining({ code: "LIST_TOO_LARGE" }));
  });
});

describe("the cache of decoded blocks", () => {
  const encoder = createEncoder({ maxTableSize: 0 });
  encoder.encode([]);
  const block = (i: number) => encoder.encode([":status", "200", "n", String(i)]);

  test("returns the same array for a repeated block if there is no dynamic table", () => {
    const decoder = decoderOf({ maxTableSize: 0 });
    const first = decoder.decode(block(1));
    expect(decoder.decode(block(2))).not.toEqual(first);
    expect(decoder.decode(block(1))).toBe(first);
    expect(decoder.decode(hex(`ff${Buffer.from(block(1)).toString("hex")}`), 1)).toBe(first);
  });

  test("keeps a frequently used block while other blocks are evicted", () => {
    const decoder = decoderOf({ maxTableSize: 0 });
    const first = decoder.decode(block(0));
    for (let i = 1; i < 100; i++) {
      decoder.decode(block(i));
      expect(decoder.decode(block(0))).toBe(first);
    }
  });

  test("is not affected by later changes to the input buffer", () => {
    const decoder = decoderOf({ maxTableSize: 0 });
    const bytes = block(1);
    const first = decoder.decode(bytes);
    bytes.set(block(2));
    expect(decoder.decode(bytes)).toEqual([":status", "200", "n", "2"]);
    expect(decoder.decode(block(1))).toBe(first);
  });

  test("caches blocks that do not use the dynamic table", () => {
    const decoder = decoderOf();
    const first = decoder.decode(block(1));
    decoder.decode(hex("4001 6101 62"));
    expect(decoder.decode(block(1))).toBe(first);
    // A block that adds an entry must add it every time.
    decoder.decode(hex("4001 6301 64"));
    decoder.decode(hex("4001 6301 64"));
    expect(decoder.table.length).toBe(3);
  });

  test("does not cache blocks that refer to the dynamic table", () => {
    const decoder = decoderOf();
    decoder.decode(hex("4001 6101 62"));
    expect(decoder.decode(hex("be"))).toEqual(["a", "b"]);
    decoder.decode(hex("4001 6301 64"));
    expect(decoder.decode(hex("be"))).toEqual(["c", "d"]);
  });

  test("bypasses cached blocks once the dynamic table is enabled again", () => {
    const decoder = decoderOf();
    // With a table size of 0, an indexed field is not stored.
    expect(decoder.decode(hex("20 4001 6101 62"))).toEqual(["a", "b"]);
    expect(decoder.decode(hex("4001 6101 62"))).toEqual(["a", "b"]);
    expect(decoder.decode(hex("3fe1 1f"))).toEqual([]);
    expect(decoder.decode(hex("4001 6101 62"))).toEqual(["a", "b"]);
    expect(decoder.decode(hex("be"))).toEqual(["a", "b"]);
  });
});
