import { describe, expect, test } from "vitest";
import { createQueue } from "../../../src/lib/queue.ts";
import { seeded } from "../../support/random.ts";

describe("createQueue", () => {
  test("returns items in FIFO order", () => {
    const queue = createQueue<{ name: string }>();
    expect([queue.size(), queue.shift()]).toEqual([0, undefined]);
    queue.push({ name: "a" });
    queue.push({ name: "b" });
    expect([queue.size(), queue.shift()?.name, queue.shift()?.name, queue.shift(), queue.size()]).toEqual([
      2,
      "a",
      "b",
      undefined,
      0,
    ]);
  });

  test("behaves like an array for random sequences of operations", { tags: "slow" }, () => {
    for (let seed = 1; seed <= 100; seed++) {
      const random = seeded(seed);
      const queue = createQueue<{ number: number }>();
      const model: { number: number }[] = [];
      // Vary the rates so that some queues grow long, some stay short and some lose most of their items.
      const [growth, removal] = [0.3 + 0.5 * random.next(), 0.5 * random.next()];
      for (let number = 0; number < 1_000; number++) {
        if (random.next() < growth) {
          const item = { number };
          queue.push(item);
          model.push(item);
        } else if (model.length > 0 && random.next() < removal) {
          const [item] = model.splice(random.below(model.length), 1);
          queue.remove(item as { number: number });
        } else {
          expect(queue.shift()).toBe(model.shift());
        }
        expect(queue.size()).toBe(model.length);
      }
      while (model.length > 0) {
        expect(queue.shift()).toBe(model.shift());
      }
      expect(queue.shift()).toBeUndefined();
    }
  });

  // With O(n) removal, this test would take minutes.
  test("removes items from the end in constant time", { tags: "slow", timeout: 60_000 }, () => {
    const queue = createQueue<{ number: number }>();
    const items = Array.from({ length: 500_000 }, (_, number) => ({ number }));
    items.forEach(queue.push);
    for (const item of items.toReversed()) {
      queue.remove(item);
    }
    expect(queue.size()).toBe(0);
  });
});
