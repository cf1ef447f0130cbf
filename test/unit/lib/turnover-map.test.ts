import { expect, test } from "vitest";
import { TurnoverMap } from "../../../src/lib/turnover-map.ts";

test("keeps its entries and their order while it moves them to new maps", () => {
  const map = new TurnoverMap<number, string>();
  const views = new Set<unknown>();
  for (let key = 0; key < 1_000; key++) {
    map.set(key, `v${key}`);
    if (key % 400 !== 0) {
      map.delete(key);
    }
    views.add(map.current);
  }
  expect([...map.current.values()]).toEqual(["v0", "v400", "v800"]);
  expect([map.get(400), map.get(401)]).toEqual(["v400", undefined]);
  expect(views.size).toBe(26);
});
