import { expect, test } from "vitest";
import { createMessageSplitter } from "../../../src/transport/grpc/messages.ts";

// Messages of 3, 0 and 260 bytes; the last length needs two bytes. The second message has invalid flags.
const messages = [
  [0, 0, 0, 0, 3, 1, 2, 3],
  [255, 0, 0, 0, 0],
  [0, 0, 0, 1, 4, ...Array.from({ length: 260 }, (_, i) => i % 256)],
];
const body = Uint8Array.from(messages.flat());
const boundaries = [0, 8, 13, body.length];

test.each([1, 2, 3, 4, 5, 6, 7, 300])("finds message boundaries in chunks of %d bytes", (size) => {
  const prefixes: unknown[] = [];
  const found: number[][] = [];
  const splitter = createMessageSplitter({
    onPrefix: (flag, length) => void prefixes.push([flag, length]),
    onMessage: (message) => void found.push([...message]),
  });
  const boundarySplitter = createMessageSplitter({});
  for (let at = 0; at < body.length; at += size) {
    const isAtBoundary = boundaries.includes(at);
    expect([splitter.isAtBoundary(), boundarySplitter.isAtBoundary()], `after ${at} bytes`).toEqual([
      isAtBoundary,
      isAtBoundary,
    ]);
    expect(found.length).toBe(boundaries.filter((end) => end > 0 && end <= at).length);
    splitter.push(body.subarray(at, at + size));
    boundarySplitter.push(body.subarray(at, at + size));
  }
  expect([splitter.isAtBoundary(), boundarySplitter.isAtBoundary()]).toEqual([true, true]);
  expect(found).toEqual(messages);
  expect(prefixes).toEqual([
    [0, 3],
    [255, 0],
    [0, 260],
  ]);
});

test("does not copy a message that arrives in one chunk", () => {
  const found: Uint8Array[] = [];
  createMessageSplitter({ onMessage: (message) => void found.push(message) }).push(body);
  expect(found.map(({ buffer, byteOffset }) => [buffer === body.buffer, byteOffset])).toEqual([
    [true, 0],
    [true, 8],
    [true, 13],
  ]);
});

test("reads a message length of 2^32-1 as unsigned", () => {
  const splitter = createMessageSplitter({});
  splitter.push(Uint8Array.of(0, 255, 255, 255, 255, 1));
  expect(splitter.isAtBoundary()).toBe(false);
});
