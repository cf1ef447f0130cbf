import { describe, expect, test } from "vitest";
import { createInFlightWindow, type InFlightItem, type InFlightOrder } from "../../../src/lib/in-flight.ts";
import { seeded } from "../../support/random.ts";

interface Item extends InFlightItem {
  number: number;
  key: string | undefined;
}

function setUp(order: InFlightOrder, maxInFlight: number) {
  const started: Item[] = [];
  const window = createInFlightWindow<Item>({
    order,
    maxInFlight,
    keyOf: ({ key }) => key,
    start: (item) => void started.push(item),
  });
  const numbers = () => started.map(({ number }) => number);
  return { window, started, numbers };
}

const items = (...keys: (string | undefined)[]): Item[] => keys.map((key, number) => ({ number, key }));

describe("partition", () => {
  test("runs items one at a time, regardless of maxInFlight and keys", () => {
    const { window, numbers } = setUp("partition", 100);
    const all = items("a", "b", undefined, "a");
    all.forEach(window.add);
    for (const [i, item] of all.entries()) {
      expect(numbers()).toEqual([0, 1, 2, 3].slice(0, i + 1));
      window.done(item);
    }
    expect(numbers()).toEqual([0, 1, 2, 3]);
  });
});

describe("key", () => {
  test("runs items concurrently only if their keys differ", () => {
    const { window, numbers } = setUp("key", 100);
    const all = items("a", "a", "b", "b", "a");
    all.forEach(window.add);
    expect(numbers()).toEqual([0, 2]);
    window.done(all[2] as Item);
    expect(numbers()).toEqual([0, 2, 3]);
    window.done(all[0] as Item);
    expect(numbers()).toEqual([0, 2, 3, 1]);
    window.done(all[1] as Item);
    expect(numbers()).toEqual([0, 2, 3, 1, 4]);
  });

  test("runs items without a key one at a time", () => {
    const { window, numbers } = setUp("key", 100);
    items(undefined, undefined, "a").forEach(window.add);
    expect(numbers()).toEqual([0, 2]);
  });

  test("limits concurrency to maxInFlight", () => {
    const { window, numbers } = setUp("key", 2);
    const all = items("a", "b", "c", "d");
    all.forEach(window.add);
    expect(numbers()).toEqual([0, 1]);
    window.done(all[1] as Item);
    expect(numbers()).toEqual([0, 1, 2]);
  });

  test("does not block other keys behind a busy key", () => {
    const { window, numbers } = setUp("key", 2);
    const all = items("a", ...Array.from({ length: 50 }, () => "a"), "b");
    all.forEach(window.add);
    expect(numbers()).toEqual([0, 51]);
  });

  test("supports Object.prototype member names as keys", () => {
    const { window, numbers } = setUp("key", 10);
    items("__proto__", "constructor", "__proto__").forEach(window.add);
    expect(numbers()).toEqual([0, 1]);
  });
});

describe("none", () => {
  test("runs up to maxInFlight items concurrently", () => {
    const { window, numbers } = setUp("none", 3);
    const all = items("a", "a", "a", "a", "a");
    all.forEach(window.add);
    expect(numbers()).toEqual([0, 1, 2]);
    window.done(all[2] as Item);
    window.done(all[0] as Item);
    expect(numbers()).toEqual([0, 1, 2, 3, 4]);
  });
});

test("starts items in order while the backlog keeps growing", () => {
  const { window, started, numbers } = setUp("none", 1);
  const count = 10_000;
  let next = 0;
  const add = () => window.add({ number: next++, key: undefined });
  add();
  for (let i = 0; i < count; i++) {
    add();
    if (i % 3 !== 0) {
      window.done(started.at(-1) as Item);
    }
  }
  while (started.length < next) {
    window.done(started.at(-1) as Item);
  }
  expect(numbers()).toEqual(Array.from({ length: next }, (_, i) => i));
});

// Random interleavings of additions, removals and completions.
describe.each(["partition", "key", "none"] as const)("order %s, random schedules", (order) => {
  test("starts items in order without exceeding the concurrency limit", { tags: "slow" }, () => {
    for (let seed = 1; seed <= 200; seed++) {
      const random = seeded(seed);
      const maxInFlight = 1 + random.below(6);
      const limit = order === "partition" ? 1 : maxInFlight;
      const keys = [undefined, "", "a", "b", "c", "constructor"].slice(0, 1 + random.below(6));
      const { window, started } = setUp(order, maxInFlight);
      const orderScopeOf = ({ key, number }: Item) =>
        order === "partition" ? "all" : order === "key" ? `key ${key ?? ""}` : `own ${number}`;
      const count = 1 + random.below(120);
      const waiting = new Set<Item>();
      const running = new Set<Item>();
      let added = 0;
      let seen = 0;

      const checkStarted = () => {
        for (; seen < started.length; seen++) {
          const item = started[seen] as Item;
          expect(waiting.delete(item)).toBe(true);
          // No item of the same strand is running, and no earlier item of that strand is waiting.
          const orderKey = orderScopeOf(item);
          expect([...running].some((other) => orderScopeOf(other) === orderKey)).toBe(false);
          expect([...waiting].some((other) => orderScopeOf(other) === orderKey && other.number < item.number)).toBe(
            false,
          );
          running.add(item);
        }
        expect(running.size).toBeLessThanOrEqual(limit);
        const busy = new Set([...running].map(orderScopeOf));
        const couldRun = [...waiting].some((item) => !busy.has(orderScopeOf(item)));
        expect(running.size === limit || !couldRun).toBe(true);
      };

      let removed = 0;

      while (added < count || running.size > 0) {
        if (waiting.size > 0 && random.next() < 0.2) {
          const item = random.pick([...waiting]);
          expect([window.remove(item), window.remove(item)]).toEqual([true, false]);
          waiting.delete(item);
          removed++;
        } else if (added < count && (running.size === 0 || random.next() < 0.5)) {
          const item = { number: added++, key: random.pick(keys) };
          waiting.add(item);
          window.add(item);
        } else {
          const item = random.pick([...running]);
          expect(window.remove(item)).toBe(false);
          running.delete(item);
          window.done(item);
        }
        checkStarted();
      }
      expect(waiting.size).toBe(0);
      expect(started).toHaveLength(count - removed);
    }
  });
});
