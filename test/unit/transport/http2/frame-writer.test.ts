import { expect, test } from "vitest";
import { createFrameWriter } from "../../../../src/transport/http2/frame-writer.ts";
import { seeded } from "../../support/random.ts";
import { join, parse } from "./frames.ts";

test("does not reuse a buffer that the socket has not consumed", () => {
  const random = seeded(11);
  const given: Uint8Array[] = [];
  const buffers = new Set<ArrayBufferLike>();
  const scheduled: (() => void)[] = [];
  const writer = createFrameWriter({
    send(bytes) {
      given.push(bytes);
      buffers.add(bytes.buffer);
    },
    isTaken: () => given.length === 0,
    schedule: (flush) => void scheduled.push(flush),
  });
  const got: Uint8Array[] = [];
  const take = () => {
    const piece = given.shift();
    if (piece) {
      got.push(piece.slice());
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
      for (let left = random.below(given.length > 10 ? 20 : 3); left > 0; left--) {
        take();
      }
    }
  }
  writer.flush();
  while (given.length > 0) {
    take();
  }
  const { frames } = parse(join(...got));
  expect(frames.map(({ id, payload }) => [id, payload.length])).toEqual(written);
  expect(frames.every(({ id, payload }) => payload.every((byte) => byte === (id & 255)))).toBe(true);
  // About 15 MB was written, in arenas of 64 KiB.
  expect(buffers.size).toBeLessThan(150);
});
