import { expect, onTestFinished, test, vi } from "vitest";
import { prepareRange } from "../../../src/cli/consume/range.ts";
import { type WriteOptions, writeAll } from "../../../src/cli/consume/write-all.ts";
import type { Admin } from "../../../src/entries/admin.ts";
import type { Subscription } from "../../../src/entries/main.ts";

test("--until-end exits after 10 idle seconds if the broker does not confirm the end of the topic", async () => {
  const topic = "/default/orders";
  const admin = {
    topics: { timeRange: async () => [{ topic, last: { offset: 7 } }] },
    subscriptions: { explain: async () => [{ topic, status: "unknown" }] },
  } as unknown as Admin;
  const logged = vi.spyOn(console, "error").mockImplementation(() => {});
  const options = { topic, subscription: "copy", partitions: undefined };
  const end = await prepareRange((fn) => fn(admin), options, { from: undefined, last: undefined, untilEnd: true });
  expect(await end?.isCaughtUp(9_999)).toBe(false);
  expect(logged).not.toHaveBeenCalled();
  expect(await end?.isCaughtUp(10_000)).toBe(true);
  expect(logged).toHaveBeenCalledWith(expect.stringContaining(`has not confirmed the end of ${topic}`));
  logged.mockRestore();
});

test.each([0, 10_500, 15_000, 60_000])(
  "--until-end does not count a broker stall of %i ms as idle",
  async (stallMs) => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const resumesAt = Date.now() + stallMs;
    async function isCaughtUp(idleMs: number): Promise<boolean> {
      await new Promise((resolve, reject) => {
        setTimeout(resolve, Math.max(0, resumesAt - Date.now()));
        setTimeout(reject, 10_000);
      });
      return idleMs >= 10_000;
    }
    const stop = vi.fn();
    const subscription = { messages: () => new ReadableStream(), stop, status: () => ({ ready: true }) };
    void writeAll(subscription as unknown as Subscription, { end: { isCaughtUp } } as WriteOptions);
    await vi.advanceTimersByTimeAsync(stallMs + 8_000);
    expect(stop).not.toHaveBeenCalled();
    await vi.advanceTimersByTimeAsync(3_000);
    expect(stop).toHaveBeenCalled();
  },
);

test("--until-end counts the time of slow queries as idle", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const isCaughtUp = (idleMs: number) => new Promise((resolve) => setTimeout(resolve, 3_000, idleMs >= 10_000));
  const stop = vi.fn();
  const subscription = { messages: () => new ReadableStream(), stop, status: () => ({ ready: true }) };
  void writeAll(subscription as unknown as Subscription, { end: { isCaughtUp } } as WriteOptions);
  await vi.advanceTimersByTimeAsync(17_000);
  expect(stop).toHaveBeenCalled();
});
