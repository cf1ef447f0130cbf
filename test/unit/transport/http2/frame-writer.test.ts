import { expect, test } from "vitest";
import { createFrameWriter } from "../../../../src/transport/http2/frame-writer.ts";
import { join, parse } from "../../../support/http2-frames.ts";
import { seeded } from "../../../support/random.ts";

test("does not reuse a buffer that the socket has not consumed", { tags: "slow" }, () => {
  const random = seeded(11);
  const pendingWrites: Uint8Array[] = [];
  const buffers = new Set<ArrayBufferLike>();
  const scheduled: (() => void)[] = [];
  const writer = createFrameWriter({
    send(bytes) {
      pendingWrites.push(bytes);
      buffers.add(bytes.buffer);
    },
    isFlushed: () => pendingWrites.length === 0,
    schedule: (flush) => void scheduled.push(flush),
  });
  const received: Uint8Array[] = [];
  const take = () => {
    const piece = pendingWrites.shift();
    if (piece) {
      received.push(piece.slice());
    }
  };
  const written: number[][] = [];
  for (let i = 1; i <= 20_000; i++) {
    const length = random.below(random.below(20) === 0 ? 20_000 : 500);
    writer.data(i, new Uint8Array(length).fill(i), 0, length, false);
    written.push([i, length]);
    if (random.below(3) === 0) {
      for (const flush of scheduled.splice(0)) {
        flush();
      }
      // The socket usually keeps up.
      for (let remaining = random.below(pendingWrites.length > 10 ? 20 : 3); remaining > 0; remaining--) {
        take();
      }
    }
  }
  writer.flush();
  while (pendingWrites.length > 0) {
    take();
  }
  const { frames } = parse(join(...received));
  expect(frames.map(({ id, payload }) => [id, payload.length])).toEqual(written);
  expect(frames.every(({ id, payload }) => payload.every((byte) => byte === (id & 255)))).toBe(true);
  // About 15 MB was written, in arenas of 64 KiB.
  expect(buffers.size).toBeLessThan(150);
});

test("keeps a small buffer until one turn needs more", () => {
  const buffers = new Set<ArrayBufferLike>();
  const writer = createFrameWriter({ send: ({ buffer }) => buffers.add(buffer), isFlushed: () => true, schedule() {} });
  function writeTurns(framesPerTurn: number): number[] {
    for (let i = 1; i <= 100 * framesPerTurn; i++) {
      writer.data(1, new Uint8Array(1_024), 0, 1_024, false);
      if (i % framesPerTurn === 0) {
        writer.flush();
      }
    }
    return [...buffers].map(({ byteLength }) => byteLength / 1_024);
  }
  expect(writeTurns(1)).toEqual([8]);
  expect(writeTurns(64)).toEqual([8, 16, 32, 64, 128]);
});

test.each([
  [true, 1],
  [false, 8],
])("if a turn overflows the buffer and the socket's isFlushed() is %s, uses %i of full size", (isFlushed, count) => {
  const buffers = new Set<ArrayBufferLike>();
  const received: Uint8Array[] = [];
  const writer = createFrameWriter({
    send(bytes) {
      buffers.add(bytes.buffer);
      received.push(isFlushed ? bytes.slice() : bytes);
    },
    isFlushed: () => isFlushed,
    schedule() {},
  });
  // The last frame exceeds the full size.
  const lengths = [...Array.from({ length: 63 }, () => 16_384), 200_000];
  for (const [id, length] of lengths.entries()) {
    writer.data(id, new Uint8Array(length).fill(id), 0, length, false);
  }
  writer.flush();
  const { frames } = parse(join(...received));
  expect(frames.map(({ id, payload }) => payload.filter((byte) => byte === id).length)).toEqual(lengths);
  expect([...buffers].filter(({ byteLength }) => byteLength === 131_072).length).toBe(count);
});
