import { expect, test, vi } from "vitest";
import { prepareRange } from "../../../src/cli/consume/range.ts";
import type { Admin } from "../../../src/entries/admin.ts";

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
