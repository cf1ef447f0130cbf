import { expect, test } from "vitest";
import { createBufferCache } from "../../../src/lib/buffer-cache.ts";

test.each([
  [1_001, false],
  [1_000, true],
  [800, true],
  [799, false],
])("for %i bytes, reuse of a spare buffer of 1,000 is %s", (length, isReused) => {
  const { allocate, free } = createBufferCache(10_000);
  const spare = allocate(1_000);
  free(spare);
  const bytes = allocate(length);
  expect([bytes.length, bytes.buffer === spare.buffer]).toEqual([length, isReused]);
});

test("never hands out a buffer that is in use", () => {
  const { allocate, free } = createBufferCache(10_000);
  free(allocate(1_000));
  expect(allocate(1_000).buffer).not.toBe(allocate(1_000).buffer);
});

test("keeps the most recently freed buffers within its limit, also after it was cleared", () => {
  const { allocate, free, clear } = createBufferCache(3_000);
  const allocateFive = () => Array.from({ length: 5 }, () => allocate(1_000));
  function reusedAfter(action: () => void): number[] {
    const freed = allocateFive();
    freed.forEach(free);
    action();
    return allocateFive().map(({ buffer }) => freed.findIndex((bytes) => bytes.buffer === buffer));
  }
  expect(reusedAfter(clear)).toEqual([-1, -1, -1, -1, -1]);
  expect(reusedAfter(() => {})).toEqual([4, 3, 2, -1, -1]);
});
