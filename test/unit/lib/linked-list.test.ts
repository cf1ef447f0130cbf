import { expect, test } from "vitest";
import { createLinkedList, type LinkedItem } from "../../../src/lib/linked-list.ts";
import { seeded } from "../../support/random.ts";

interface Item extends LinkedItem<Item> {
  n: number;
}

const item = (n: number): Item => ({ n, older: undefined, newer: undefined });

test("preserves insertion order during 10,000 random operations", { tags: "slow" }, () => {
  const random = seeded(11);
  const chain = createLinkedList<Item>();
  const model = new Set<Item>();
  const removed: Item[] = [];
  for (let step = 0; step < 10_000; step++) {
    const members = [...model];
    if (members.length === 0 || random.below(100) < 52) {
      const added = random.below(4) === 0 ? (removed.pop() ?? item(step)) : item(step);
      chain.add(added);
      model.add(added);
    } else {
      const picked = random.pick([members[0], members.at(-1), random.pick(members)]) as Item;
      expect(chain.delete(picked)).toBe(model.delete(picked));
      removed.push(picked);
    }
    if (step % 100 === 0) {
      expect([...chain].map(({ n }) => n)).toEqual([...model].map(({ n }) => n));
    }
    expect(chain.size()).toBe(model.size);
    expect(chain.oldest()).toBe(model.values().next().value);
  }
});

test("returns false from delete() for an item that is not in the list", () => {
  const chain = createLinkedList<Item>();
  const [a, b] = [item(1), item(2)];
  expect(chain.delete(a)).toBe(false);
  chain.add(a);
  expect(chain.delete(b)).toBe(false);
  expect([chain.delete(a), chain.delete(a), chain.size()]).toEqual([true, false, 0]);
});
