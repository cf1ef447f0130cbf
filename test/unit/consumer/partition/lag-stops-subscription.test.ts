import { afterEach, expect, test, vi } from "vitest";
import type { SessionView } from "../../../../src/consumer/partition/interfaces.ts";
import { LagStopsSubscription } from "../../../../src/consumer/partition/workarounds/lag-stops-subscription.ts";
import { LazyAbortController } from "../../../../src/lib/abort.ts";
import type { DeliveredMessage } from "../../../../src/wire/delivered-message.ts";

afterEach(() => void vi.useRealTimers());

test.each([
  ["warns if the log has undelivered messages", "exclusive", { end: 258, backlog: 258 }, "SUBSCRIPTION_SUSPECT"],
  ["ignores a stale backlog count after the last message", "exclusive", { end: 257, backlog: 257 }, undefined],
  ["ignores expired messages that the broker skipped", "exclusive", { end: 400, backlog: 0 }, undefined],
  ["ignores messages held by other consumers", "shared", { end: 270, backlog: 270 }, undefined],
  ["does not warn if the subscription's position is unknown", "exclusive", undefined, undefined],
])("lag-stops-subscription: %s", async (_, type, position, code) => {
  vi.useFakeTimers();
  const workaround = new LagStopsSubscription();
  const session = {
    options: { type },
    stream: {},
    closing: new LazyAbortController(),
    driver: { fetchPosition: async () => position },
    messages: { ledger: { unacked: new Map(), idleMs: () => 15_000, windowSize: () => 10 } },
  } as unknown as SessionView;
  for (const topicOffset of [0n, 256n]) {
    workaround.onMessage(session, { msgId: { topicOffset } } as DeliveredMessage);
  }
  workaround.onTick(session);
  await vi.advanceTimersByTimeAsync(1);
  expect(workaround.suspicion?.code).toBe(code);
});
