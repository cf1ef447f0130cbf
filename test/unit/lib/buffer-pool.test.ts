import { expect, test } from "vitest";
import { createBufferPool, type PooledBuffer } from "../../../src/lib/buffer-pool.ts";
import { seeded } from "../support/random.ts";

interface Thing {
  buffer: PooledBuffer;
  mark: number;
}

test("never overwrites a buffer that is still in use", () => {
  const random = seeded(5);
  const { place, free } = createBufferPool(100, 4);
  const seen = new Set<ArrayBufferLike>();
  const things: Thing[] = [];
  for (let i = 0; i < 50_000; i++) {
    const thing = random.below(2) === 0 && things.splice(random.below(things.length), 1)[0];
    if (thing) {
      expect(thing.buffer.bytes.every((byte) => byte === thing.mark)).toBe(true);
      // Occasionally leak a buffer, as happens when a call never gets a response.
      if (random.below(50) > 0) {
        free(thing.buffer);
      }
    } else if (things.length < 40) {
      const length = 1 + random.below(50);
      const buffer = place(length);
      expect(buffer.bytes.length).toBe(length);
      const mark = i & 255;
      buffer.bytes.fill(mark);
      seen.add(buffer.bytes.buffer);
      things.push({ buffer, mark });
    }
  }
  // About 1,250,000 bytes were requested in total.
  expect(seen.size).toBeLessThan(3_000);
});

test("reuses the memory of a freed buffer for the next allocation", () => {
  const { place, free } = createBufferPool(100, 4);
  const first = place(30);
  free(first);
  for (let i = 0; i < 1_000; i++) {
    const buffer = place(30);
    expect(buffer.bytes).toBe(first.bytes);
    free(buffer);
  }
  for (let length = 20; length < 40; length++) {
    const buffer = place(length);
    expect(buffer.bytes).toEqual(new Uint8Array(first.bytes.buffer, 0, length));
    free(buffer);
  }
});

test("limits the number of idle slabs", () => {
  const { place, free } = createBufferPool(100, 4);
  const fill = () => Array.from({ length: 20 }, () => place(100));
  const before = fill();
  before.forEach(free);
  const again = fill().filter(({ bytes }) => before.some((buffer) => buffer.bytes.buffer === bytes.buffer));
  expect(again.length).toBeLessThanOrEqual(5);
});
