import { expect, test } from "vitest";
import { createBufferPool, type PooledBuffer } from "../../../src/lib/buffer-pool.ts";
import { seeded } from "../../support/random.ts";

interface Allocation {
  buffer: PooledBuffer;
  fillByte: number;
}

test("never overwrites a buffer that is still in use", { tags: "slow" }, () => {
  const random = seeded(5);
  const { allocate, free } = createBufferPool(100, 4);
  const seen = new Set<ArrayBufferLike>();
  const items: Allocation[] = [];
  for (let i = 0; i < 50_000; i++) {
    const item = random.below(2) === 0 && items.splice(random.below(items.length), 1)[0];
    if (item) {
      expect(item.buffer.bytes.every((byte) => byte === item.fillByte)).toBe(true);
      // Occasionally leak a buffer, as happens when a call never gets a response.
      if (random.below(50) > 0) {
        free(item.buffer);
      }
    } else if (items.length < 40) {
      const length = 1 + random.below(50);
      const buffer = allocate(length);
      expect(buffer.bytes.length).toBe(length);
      const fillByte = i & 255;
      buffer.bytes.fill(fillByte);
      seen.add(buffer.bytes.buffer);
      items.push({ buffer, fillByte });
    }
  }
  // About 1,250,000 bytes were requested in total.
  expect(seen.size).toBeLessThan(3_000);
});

test("reuses the memory of a freed buffer for the next allocation", () => {
  const { allocate, free } = createBufferPool(100, 4);
  const first = allocate(30);
  free(first);
  for (let i = 0; i < 1_000; i++) {
    const buffer = allocate(30);
    expect(buffer.bytes).toBe(first.bytes);
    free(buffer);
  }
  for (let length = 20; length < 40; length++) {
    const buffer = allocate(length);
    expect(buffer.bytes).toEqual(new Uint8Array(first.bytes.buffer, 0, length));
    free(buffer);
  }
});

test("limits the number of idle slabs", () => {
  const { allocate, free } = createBufferPool(100, 4);
  const fill = () => Array.from({ length: 20 }, () => allocate(100));
  const before = fill();
  before.forEach(free);
  const reused = fill().filter(({ bytes }) => before.some((buffer) => buffer.bytes.buffer === bytes.buffer));
  expect(reused.length).toBeLessThanOrEqual(5);
});
