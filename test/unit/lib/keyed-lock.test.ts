import { expect, test } from "vitest";
import { createKeyedLock } from "../../../src/lib/keyed-lock.ts";

test("runs tasks with the same key one at a time", async () => {
  const lock = createKeyedLock();
  const log: string[] = [];
  const neverAborted = new AbortController().signal;
  const resolvers: (() => void)[] = [];
  const operation = (name: string) => async () => {
    log.push(name);
    await new Promise<void>((resolve) => resolvers.push(resolve));
    if (name === "a") {
      throw new Error(name);
    }
    return name;
  };
  const controller = new AbortController();
  const first = lock("k", neverAborted, operation("a")).catch(({ message }) => `failed: ${message}`);
  const second = lock("k", neverAborted, operation("b"));
  const third = lock("k", controller.signal, operation("c"));
  const fourth = lock("k", neverAborted, operation("d"));
  const other = lock("l", neverAborted, operation("e"));
  await expect.poll(() => log).toEqual(["a", "e"]);
  controller.abort();
  await expect.poll(() => log).toEqual(["a", "e", "c"]);
  resolvers[0]?.();
  await expect.poll(() => log).toEqual(["a", "e", "c", "b"]);
  resolvers[2]?.();
  expect(await third).toBe("c");
  expect(log).toHaveLength(4);
  resolvers[3]?.();
  await expect.poll(() => log).toEqual(["a", "e", "c", "b", "d"]);
  resolvers[1]?.();
  resolvers[4]?.();
  expect(await Promise.all([first, second, fourth, other])).toEqual(["failed: a", "b", "d", "e"]);
});

test("stays locked after its last waiter has aborted", async () => {
  const lock = createKeyedLock();
  const neverAborted = new AbortController().signal;
  const holder = Promise.withResolvers<void>();
  const log: string[] = [];
  void lock("k", neverAborted, () => holder.promise.then(() => log.push("holder")));
  await lock("k", AbortSignal.abort(), async () => {});
  const next = lock("k", neverAborted, async () => log.push("next"));
  holder.resolve();
  await next;
  expect(log).toEqual(["holder", "next"]);
});
