import { expect, test } from "vitest";
import { createOpenStreams } from "../../../../src/transport/http2/open-streams.ts";
import { seeded } from "../../../support/random.ts";

test("the table of open streams behaves like a Map over 200,000 random operations", () => {
  const random = seeded(9);
  const streams = createOpenStreams<{ id: number }>();
  const model = new Map<number, { id: number }>();
  let nextId = 1;
  for (let i = 0; i < 200_000; i++) {
    const maxStreams = [3, 100, 1_000][Math.floor(i / 10_000) % 3] as number;
    if (model.size === 0 || model.size < random.below(maxStreams + 1)) {
      const stream = { id: nextId };
      nextId += 2;
      streams.add(stream);
      model.set(stream.id, stream);
    } else {
      // Usually delete one of the oldest streams. IDs that are 1 modulo 10,000 stay open.
      const ids = model.keys();
      let id = ids.next().value as number;
      for (let skip = random.below(4); skip > 0; skip--) {
        id = (ids.next().value as number | undefined) ?? id;
      }
      if (id % 10_000 !== 1) {
        streams.delete(id);
        model.delete(id);
      }
    }
    const queriedId = random.below(nextId + 10);
    if (streams.get(queriedId) !== model.get(queriedId) || streams.size() !== model.size) {
      expect([i, queriedId, streams.get(queriedId), streams.size()]).toEqual([
        i,
        queriedId,
        model.get(queriedId),
        model.size,
      ]);
    }
    if (i % 5_000 === 0) {
      expect(streams.toArray()).toEqual([...model.values()]);
    }
  }
  expect(model.size).toBeGreaterThan(3);
  streams.clear();
  expect([streams.size(), streams.toArray(), streams.get(nextId - 2)]).toEqual([0, [], undefined]);
});
