import { expect, test } from "vitest";
import { createOpenStreams } from "../../../../src/transport/http2/open-streams.ts";
import { seeded } from "../../support/random.ts";

test("the table of open streams behaves like a Map over 200,000 random operations", () => {
  const random = seeded(9);
  const streams = createOpenStreams<{ id: number }>();
  const right = new Map<number, { id: number }>();
  let nextId = 1;
  for (let i = 0; i < 200_000; i++) {
    const most = [3, 100, 1_000][Math.floor(i / 10_000) % 3] as number;
    if (right.size === 0 || right.size < random.below(most + 1)) {
      const stream = { id: nextId };
      nextId += 2;
      streams.add(stream);
      right.set(stream.id, stream);
    } else {
      // Usually delete one of the oldest streams. IDs that are 1 modulo 10,000 stay open.
      const ids = right.keys();
      let id = ids.next().value as number;
      for (let skip = random.below(4); skip > 0; skip--) {
        id = (ids.next().value as number | undefined) ?? id;
      }
      if (id % 10_000 !== 1) {
        streams.delete(id);
        right.delete(id);
      }
    }
    const asked = random.below(nextId + 10);
    if (streams.get(asked) !== right.get(asked) || streams.size() !== right.size) {
      expect([i, asked, streams.get(asked), streams.size()]).toEqual([i, asked, right.get(asked), right.size]);
    }
    if (i % 5_000 === 0) {
      expect(streams.all()).toEqual([...right.values()]);
    }
  }
  expect(right.size).toBeGreaterThan(3);
  streams.clear();
  expect([streams.size(), streams.all(), streams.get(nextId - 2)]).toEqual([0, [], undefined]);
});
