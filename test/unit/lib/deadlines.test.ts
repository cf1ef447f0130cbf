import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { createDeadlines, type DeadlineItem } from "../../../src/lib/deadlines.ts";
import { settled } from "../../support/outcomes.ts";

interface Item extends DeadlineItem<Item> {
  name: string;
}

// Measured on the monotonic clock, not the wall clock.
let start = 0;
let expired: { name: string; at: number }[] = [];

beforeEach(() => {
  vi.useFakeTimers();
  start = performance.now();
  expired = [];
});
afterEach(() => {
  vi.restoreAllMocks();
  vi.useRealTimers();
});

/** Expiry waits one more event loop turn, so that pending I/O is processed first. */
const turn = 1;

const onExpire = ({ name }: Item) => void expired.push({ name, at: performance.now() - start });
const due = (name: string, inMs: number): Item => ({
  name,
  deadline: start + inMs,
  older: undefined,
  newer: undefined,
});

/** Creates a deadline tracker with a single group. */
function createGroup(expire: (item: Item) => void) {
  const deadlines = createDeadlines<Item>(expire);
  return { ...deadlines.createGroup(), close: deadlines.close };
}

describe("createDeadlines", () => {
  test("expires each item at its deadline, regardless of insertion order", () => {
    const deadlines = createGroup(onExpire);
    for (const item of [due("c", 300), due("a", 100), due("b", 200)]) {
      deadlines.add(item);
    }
    vi.advanceTimersByTime(1_000);
    expect(expired).toEqual([
      { name: "a", at: 100 + turn },
      { name: "b", at: 200 + turn },
      { name: "c", at: 300 + turn },
    ]);
    expect(vi.getTimerCount()).toBe(0);
  });

  test("expires each item shortly after its deadline", () => {
    const deadlines = createGroup(onExpire);
    const times = [10, 11, 12, 29, 30, 31, 50, 55, 90, 91, 500];
    for (const inMs of times) {
      deadlines.add(due(String(inMs), inMs));
    }
    vi.advanceTimersByTime(1_000);
    expect(expired.map(({ name }) => Number(name)).sort((a, b) => a - b)).toEqual(times);
    for (const { name, at } of expired) {
      expect(at - Number(name)).toBeGreaterThanOrEqual(0);
      expect(at - Number(name)).toBeLessThanOrEqual(20 + turn);
    }
  });

  test("extends deadlines by the duration of an event loop stall", async () => {
    const deadlines = createGroup(onExpire);
    const [completed, silent] = [due("answered", 100), due("silent", 100)];
    deadlines.add(completed);
    deadlines.add(silent);
    // The timer fires late, before pending socket data is read.
    const real = performance.now.bind(performance);
    vi.spyOn(performance, "now").mockImplementation(() => real() + 3_000);
    vi.advanceTimersByTime(100);
    expect(expired).toEqual([]);
    deadlines.delete(completed);
    vi.advanceTimersByTime(2_990);
    expect(expired).toEqual([]);
    vi.advanceTimersByTime(20);
    expect(expired.map(({ name }) => name)).toEqual(["silent"]);
  });

  test("batches deadlines that are close together", () => {
    const deadlines = createGroup(onExpire);
    for (let i = 0; i < 15; i++) {
      deadlines.add(due(String(i), 100 + i));
    }
    vi.advanceTimersByTime(1_000);
    expect(expired).toHaveLength(15);
    expect(new Set(expired.map(({ at }) => at)).size).toBeLessThanOrEqual(2);
  });

  test("expires an overdue item asynchronously", () => {
    const deadlines = createGroup(onExpire);
    deadlines.add(due("past", -5));
    expect(expired).toEqual([]);
    vi.advanceTimersByTime(turn);
    expect(expired.map(({ name }) => name)).toEqual(["past"]);
  });

  test("does not expire a deleted item", () => {
    const deadlines = createGroup(onExpire);
    const [a, b] = [due("a", 100), due("b", 200)];
    deadlines.add(a);
    deadlines.add(b);
    deadlines.delete(a);
    vi.advanceTimersByTime(150);
    expect(expired).toEqual([]);
    deadlines.delete(b);
    deadlines.delete(b);
    vi.advanceTimersByTime(1_000);
    expect(expired).toEqual([]);
    expect(vi.getTimerCount()).toBe(0);
  });

  test("keeps the process alive only while an item is pending", async () => {
    const timers: { ref: () => void; unref: () => void }[] = [];
    const refStates: boolean[] = [];
    vi.stubGlobal("setTimeout", () => {
      timers.push({ ref: () => void refStates.push(true), unref: () => void refStates.push(false) });
      return timers.at(-1);
    });
    const deadlines = createGroup(onExpire);
    for (let i = 0; i < 3; i++) {
      const item = due(String(i), 1_000 + i);
      deadlines.add(item);
      deadlines.delete(item);
      await settled();
    }
    expect(timers).toHaveLength(1);
    expect(refStates).toEqual([false, true, false, true, false]);
    vi.unstubAllGlobals();
  });

  test("unrefs the timer when the last pending item is deleted", async () => {
    const timers = vi.spyOn(globalThis, "setTimeout");
    const held = () => (timers.mock.results.at(-1)?.value as NodeJS.Timeout | undefined)?.hasRef();
    const deadlines = createGroup(onExpire);
    deadlines.add(due("short", 50));
    vi.advanceTimersByTime(100);
    expect(expired).toHaveLength(1);
    const long = due("long", 10_000);
    deadlines.add(long);
    expect(held()).toBe(true);
    deadlines.delete(long);
    await settled();
    expect(held()).toBe(false);
    timers.mockRestore();
  });

  test("clears the idle timer if the runtime does not support unref()", async () => {
    const timers = new Set<number>();
    vi.stubGlobal("setTimeout", () => {
      timers.add(timers.size + 1);
      return timers.size;
    });
    vi.stubGlobal("clearTimeout", (timer: number) => timers.delete(timer));
    const deadlines = createGroup(onExpire);
    const item = due("a", 100);
    deadlines.add(item);
    expect(timers.size).toBe(1);
    deadlines.delete(item);
    await settled();
    expect(timers.size).toBe(0);
    vi.unstubAllGlobals();
  });

  test("shares one timer between groups", () => {
    const deadlines = createDeadlines<Item>(onExpire);
    const groups = [deadlines.createGroup(), deadlines.createGroup(), deadlines.createGroup()];
    const items = groups.map((group, i) => {
      const item = due(String(i), 100 * (3 - i));
      group.add(item);
      return item;
    });
    expect(vi.getTimerCount()).toBe(1);
    expect(groups.map((group) => [...group])).toEqual(items.map((item) => [item]));
    groups[1]?.delete(items[1] as Item);
    vi.advanceTimersByTime(1_000);
    expect(expired.map(({ name }) => name)).toEqual(["2", "0"]);
    expect(groups.map((group) => group.size())).toEqual([0, 0, 0]);
    expect(vi.getTimerCount()).toBe(0);
  });

  test("discards all items on close()", () => {
    const deadlines = createGroup(onExpire);
    deadlines.add(due("a", 100));
    deadlines.close();
    expect(vi.getTimerCount()).toBe(0);
    vi.advanceTimersByTime(1_000);
    expect(expired).toEqual([]);
  });

  test("expires a new item after all earlier items were deleted", () => {
    const deadlines = createGroup(onExpire);
    const first = due("first", 100);
    deadlines.add(first);
    deadlines.delete(first);
    deadlines.add(due("second", 400));
    vi.advanceTimersByTime(399);
    expect(expired).toEqual([]);
    vi.advanceTimersByTime(1 + turn);
    expect(expired).toEqual([{ name: "second", at: 400 + turn }]);
  });

  test("uses one timer for 10,000 items", () => {
    const deadlines = createGroup(onExpire);
    for (let i = 0; i < 10_000; i++) {
      deadlines.add(due(String(i), 60_000 + i));
    }
    expect(vi.getTimerCount()).toBe(1);
  });

  test("expires each item exactly once when all items have the same deadline", () => {
    const deadlines = createGroup(onExpire);
    const items = Array.from({ length: 10_000 }, (_, i) => due(String(i), 100));
    items.forEach(deadlines.add);
    vi.advanceTimersByTime(100 + turn);
    expect(expired.map(({ name }) => name)).toEqual(items.map(({ name }) => name));
    expect(vi.getTimerCount()).toBe(0);
  });

  test("allows the expiry callback to delete and add items", () => {
    const items = { a: due("a", 100), b: due("b", 100), c: due("c", 150) };
    const deadlines = createGroup((item) => {
      onExpire(item);
      deadlines.delete(item);
      if (item === items.a) {
        deadlines.delete(items.b);
        deadlines.add(due("d", 120));
      }
    });
    Object.values(items).forEach(deadlines.add);
    vi.advanceTimersByTime(1_000);
    expect(expired.map(({ name }) => name)).toEqual(["a", "d", "c"]);
    expect(vi.getTimerCount()).toBe(0);
  });

  test("supports deadlines beyond the maximum timer delay", () => {
    const deadlines = createGroup(onExpire);
    const inMs = 2 ** 31 + 5_000;
    deadlines.add(due("far", inMs));
    vi.advanceTimersByTime(2 ** 31);
    expect(expired).toEqual([]);
    vi.advanceTimersByTime(5_000 + turn);
    expect(expired).toEqual([{ name: "far", at: inMs + turn }]);
  });
});
