import { describe, expect, test } from "vitest";
import { createDecoder } from "../../../../src/transport/http2/hpack/decoder.ts";
import { createEncoder, prepareFields } from "../../../../src/transport/http2/hpack/encoder.ts";
import { toHex } from "./hex.ts";

const request = (path: string) => [
  ...[":method", "POST", ":scheme", "http", ":path", path, ":authority", "broker:6650"],
  ...["te", "trailers", "content-type", "application/grpc", "user-agent", "danube"],
];

const decoderOf = (maxTableSize = 4_096) => createDecoder({ maxTableSize, maxListSize: 10_000 });

describe("the HPACK encoder", () => {
  test("encodes a repeated request with one byte per field", () => {
    const [encoder, decoder] = [createEncoder(), decoderOf()];
    expect(decoder.decode(encoder.encode(request("/a/B")))).toEqual(request("/a/B"));
    const secondBlock = encoder.encode(request("/a/B"));
    expect(toHex(secondBlock)).toBe("8386c2c1c0bfbe");
    expect(decoder.decode(secondBlock)).toEqual(request("/a/B"));
  });

  test("does not index fields with variable or secret values", () => {
    const encoder = createEncoder();
    const before = encoder.table.size;
    expect(toHex(encoder.encode(["grpc-timeout", "1S"]))).toMatch(/^00/);
    expect(toHex(encoder.encode(["authorization", "Bearer x"]))).toMatch(/^1f08/);
    expect(toHex(encoder.encode(["authorization", ""]))).toMatch(/^1f0800$/);
    expect(encoder.table.size).toBe(before);
  });

  test("does not evict table entries to index a new field", () => {
    const [encoder, decoder] = [createEncoder({ maxTableSize: 100 }), decoderOf()];
    for (let i = 0; i < 20; i++) {
      const fields = [":path", `/path/${i}`, ":path", "/path/0"];
      expect(decoder.decode(encoder.encode(fields))).toEqual(fields);
      expect(encoder.table.get(encoder.table.length - 1)?.value).toBe("/path/0");
    }
    expect(encoder.table.length).toBe(2);
  });

  test.for([
    ["an uppercase header name", ["Name", "x"]],
    ["an empty header name", ["", "x"]],
    ["a header name that contains a colon", ["a:b", "x"]],
    ["a non-ASCII header name", ["näme", "x"]],
    ["a character above U+00FF", ["name", "€"]],
    ["a header name without a value", ["name"]],
  ] as const)("rejects %s without changing the table", ([, invalid]) => {
    const [encoder, decoder] = [createEncoder(), decoderOf()];
    const fields = [":path", "/new", ...invalid];
    expect(() => encoder.encode(fields)).toThrow(TypeError);
    expect(() => prepareFields(fields)).toThrow(TypeError);
    expect(() => encoder.encodePrepared(prepareFields([":path", "/new"]), invalid)).toThrow(TypeError);
    expect(encoder.table.length).toBe(0);
    expect(decoder.decode(encoder.encode([":path", "/new"]))).toEqual([":path", "/new"]);
    expect(encoder.table.length).toBe(1);
  });

  test("grows its buffer for long values", () => {
    const fields = ["long", "x".repeat(100_000), "binary", "\xff".repeat(100_000)];
    const decoder = createDecoder({ maxTableSize: 0, maxListSize: 1_000_000 });
    expect(decoder.decode(createEncoder().encode(fields))).toEqual(fields);
  });
});

describe("SETTINGS_HEADER_TABLE_SIZE", () => {
  const sizes = (...settings: number[]) => {
    const encoder = createEncoder();
    settings.forEach(encoder.setMaxTableSize);
    return [toHex(encoder.encode([])), toHex(encoder.encode([]))];
  };

  test("sends one table size update at the start of the next block", () => {
    expect(sizes(0)).toEqual(["20", ""]);
    expect(sizes(256)).toEqual(["3fe101", ""]);
  });

  test("sends no table size update if the size is unchanged", () => {
    expect(sizes(4_096)).toEqual(["", ""]);
  });

  test("caps the table size at maxTableSize", () => {
    expect(sizes(2 ** 32 - 1)).toEqual(["", ""]);
    const encoder = createEncoder({ maxTableSize: 10_000 });
    encoder.setMaxTableSize(2 ** 32 - 1);
    expect(encoder.table.maxSize).toBe(10_000);
    expect(toHex(encoder.encode([]))).toBe("3ff14d");
  });

  test("sends only the smallest and the final table size after several size changes", () => {
    expect(sizes(0, 4_096)).toEqual(["203fe11f", ""]);
    expect(sizes(200, 100, 300, 256)).toEqual(["3f453fe101", ""]);
  });

  test("sends an initial table size update if maxTableSize is below the default", () => {
    expect(toHex(createEncoder({ maxTableSize: 0 }).encode([]))).toBe("20");
  });

  test("evicts entries in both the encoder and the decoder when the table shrinks", () => {
    const [encoder, decoder] = [createEncoder(), decoderOf()];
    decoder.decode(encoder.encode(request("/a/B")));
    encoder.setMaxTableSize(48 + 60);
    encoder.setMaxTableSize(4_096);
    // Only the newest entries remain: user-agent and content-type.
    expect(encoder.table.length).toBe(2);
    expect(decoder.decode(encoder.encode(["te", "trailers"]))).toEqual(["te", "trailers"]);
    expect([decoder.table.length, decoder.table.size]).toEqual([encoder.table.length, encoder.table.size]);
  });
});

describe("prepared fields", () => {
  test("reuses the encoded block for the third and subsequent requests", () => {
    const [encoder, decoder] = [createEncoder(), decoderOf()];
    const prepared = prepareFields(request("/a/B"));
    const blocks = Array.from({ length: 5 }, () => encoder.encodePrepared(prepared));
    for (const block of blocks) {
      expect(decoder.decode(block)).toEqual(request("/a/B"));
    }
    expect(blocks[3]).toBe(blocks[2]);
    expect(blocks[4]).toBe(blocks[2]);
    expect(toHex(blocks[2] as Uint8Array)).toBe("8386c2c1c0bfbe");
  });

  test("re-encodes prepared fields when a new entry shifts their indexes", () => {
    const [encoder, decoder] = [createEncoder(), decoderOf()];
    const [first, other] = [prepareFields(request("/a/B")), prepareFields(request("/a/C"))];
    for (const prepared of [first, first, first, other, first, other, first, first, other]) {
      expect(decoder.decode(encoder.encodePrepared(prepared))).toEqual(prepared.fields);
    }
    expect(encoder.encodePrepared(first)).toBe(encoder.encodePrepared(first));
    expect(encoder.encodePrepared(other)).toBe(encoder.encodePrepared(other));
  });

  test("appends additional fields to the prepared fields", () => {
    const [encoder, decoder] = [createEncoder(), decoderOf()];
    const prepared = prepareFields(request("/a/B"));
    const extraFields = [
      ["grpc-timeout", "1S"],
      ["te", "else"],
      ["authorization", "x".repeat(500)],
      ["te", "else"],
      [],
    ];
    for (const rest of [...extraFields, ...extraFields, ...extraFields]) {
      expect(decoder.decode(encoder.encodePrepared(prepared, rest))).toEqual([...prepared.fields, ...rest]);
    }
  });

  test("re-encodes prepared fields after a table size change", () => {
    const [encoder, decoder] = [createEncoder(), decoderOf()];
    const prepared = prepareFields(request("/a/B"));
    for (const size of [4_096, 4_096, 4_096, 2_000, 2_000, 2_000, 0, 0, 0, 4_096, 4_096, 4_096]) {
      encoder.setMaxTableSize(size);
      expect(decoder.decode(encoder.encodePrepared(prepared))).toEqual(prepared.fields);
      expect(decoder.table.maxSize).toBe(size);
    }
  });

  test("encodes the same prepared fields correctly on two connections", () => {
    const prepared = prepareFields(request("/a/B"));
    const peers = [1, 2].map(() => ({ encoder: createEncoder(), decoder: decoderOf() }));
    // An extra entry shifts the indexes on the second connection.
    peers[1]?.decoder.decode(peers[1].encoder.encode(["te", "else"]));
    for (let i = 0; i < 10; i++) {
      for (const { encoder, decoder } of i % 4 === 0 ? peers.toReversed() : peers) {
        expect(decoder.decode(encoder.encodePrepared(prepared))).toEqual(prepared.fields);
      }
    }
  });
});
