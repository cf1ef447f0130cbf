import { expect, test } from "vitest";
import { WriteBuffer } from "../../../src/transport/dial/write-buffer.ts";

function pass(buffer: WriteBuffer, length: number): ArrayBufferLike {
  buffer.add(new Uint8Array(length));
  return buffer.take().buffer;
}

test("joins copies of the bytes in order, and leaves taken bytes alone while more are added", () => {
  const buffer = new WriteBuffer();
  const bytes = new Uint8Array(3);
  let taken: Uint8Array = new Uint8Array(0);
  for (let round = 1; round <= 4; round++) {
    const before = [...taken];
    buffer.add(bytes.fill(round));
    buffer.add(bytes.fill(round * 10));
    expect([...taken]).toEqual(before);
    taken = buffer.take();
    expect([...taken]).toEqual([round, round, round, round * 10, round * 10, round * 10]);
    expect(buffer.isEmpty).toBe(true);
  }
});

test.each([
  [512 * 1024, true],
  [512 * 1024 + 1, false],
])("reuses the buffer of %i bytes: %s", (length, isReused) => {
  const buffer = new WriteBuffer();
  const first = pass(buffer, length);
  pass(buffer, length);
  expect(pass(buffer, length) === first).toBe(isReused);
});
