import { expect, test } from "vitest";
import { concat, writeUint32 } from "../../../../src/lib/bytes.ts";
import { createFrameReader } from "../../../../src/transport/http2/frame-reader.ts";

const headerBytes = 9;

function frameOf(payload: Uint8Array): Uint8Array {
  const header = new Uint8Array(headerBytes);
  writeUint32(header, 0, payload.length << 8);
  return concat([header, payload]);
}

/** Returns views of the payloads. */
function read(chunks: readonly Uint8Array[]): Uint8Array[] {
  const payloads: Uint8Array[] = [];
  const push = createFrameReader((_type, _flags, _streamId, bytes, start, length) => {
    payloads.push(bytes.subarray(start, start + length));
  });
  chunks.forEach(push);
  return payloads;
}

test("reads the same frames wherever the chunks end", () => {
  const payloads = [3, 0, 12, 0].map((length) => Uint8Array.from({ length }, (_, i) => length + i));
  const bytes = concat(payloads.map(frameOf));
  for (let first = 0; first <= bytes.length; first++) {
    for (let second = first; second <= bytes.length; second++) {
      expect(read([bytes.slice(0, first), bytes.slice(first, second), bytes.slice(second)])).toEqual(payloads);
    }
  }
});

test("copies only a frame that spans chunks", () => {
  const bytes = concat([100, 200, 300].map((length) => frameOf(new Uint8Array(length))));
  const [first, second] = [bytes.slice(0, 150), bytes.slice(150)];
  const buffers = read([first, second]).map(({ buffer }) => buffer);
  expect(buffers[0]).toBe(first.buffer);
  expect(buffers[1]?.byteLength).toBe(headerBytes + 200);
  expect(buffers[2]).toBe(second.buffer);
});

test("rejects an oversized frame whose header spans chunks", () => {
  const header = frameOf(new Uint8Array(16_385)).subarray(0, headerBytes);
  expect(() => read([header.subarray(0, 4), header.subarray(4)])).toThrow("exceeds the maximum frame size");
});
