import { expect, test } from "vitest";
import { createKeyedLock } from "../../../src/lib/keyed-lock.ts";

test("runs tasks with the same key one at a time", async () => {
  const lock = createKeyedLock();
  const log: string[] = [];
  const never = new AbortController().signal;
  const ends: (() => void)[] = [];
  const work = (name: string) => async () => {
    log.push(name);
    await new Promise<void>((resolve) => ends.push(resolve));
    if (name === "a") {
      throw new Error(name);
    }
    return name;
  };
  const impatient = new AbortController();
  const first = lock("k", never, work("a")).catch(({ message }) => `failed: ${message}`);
  const second = lock("k", never, work("b"));
  const third = lock("k", impatient.signal, work("c"));
  const fourth = lock("k", never, work("d"));
  const other = lock("l", never, work("e"));
  await expect.poll(() => log).toEqual(["a", "e"]);
  impatient.abort();
  await expect.poll(() => log).toEqual(["a", "e", "c"]);
  ends[0]?.();
  await expect.poll(() => log).toEqual(["a", "e", "c", "b"]);
  ends[2]?.();
  expect(await third).toBe("c");
  expect(log).toHaveLength(4);
  ends[3]?.();
  await expect.poll(() => log).toEqual(["a", "e", "c", "b", "d"]);
  ends[1]?.();
  ends[4]?.();
  expect(await Promise.all([first, second, fourth, other])).toEqual(["failed: a", "b", "d", "e"]);
});
