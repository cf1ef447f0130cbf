import { expect, test, vi } from "vitest";
import type { Cluster } from "../../../src/cluster/cluster.ts";
import { watchUnsubscribedTopics } from "../../../src/provisioning/unsubscribed-topics.ts";

test("tracks at most 1,000 topics that have no subscription", async () => {
  const warn = vi.fn();
  const ownership = { owner: () => Promise.reject(new Error("unavailable")) };
  const topics = watchUnsubscribedTopics({ ownership, events: { warn } } as unknown as Cluster, () => false);
  for (let i = 0; i <= 1_000; i++) {
    topics.add(`/default/t${i}`, 0);
  }
  for (const i of [0, 1, 1_000]) {
    topics.onSend(`/default/t${i}`);
  }
  await expect
    .poll(() => warn.mock.calls.map(([, message]) => message.split(" ")[2]))
    .toEqual(["/default/t1", "/default/t1000"]);
});
