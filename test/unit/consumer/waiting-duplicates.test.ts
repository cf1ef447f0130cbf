import { expect, onTestFinished, test, vi } from "vitest";
import { DuplicateFilter } from "../../../src/consumer/deduplication/duplicate-filter.ts";
import { run } from "../../../src/consumer/dispatch/run.ts";
import { DispatchDetector } from "../../../src/consumer/partition/dispatch-detector.ts";
import { Ledger } from "../../../src/consumer/partition/ledger.ts";
import { createDispatcherFixture, delivered } from "./messages.ts";

/** Queues `count` non-reliable messages, and then a duplicate of each. */
function queueTwice(count: number) {
  const { dispatcher } = createDispatcherFixture();
  const ledger = new Ledger(
    { topic: "/default/t", subscription: "billing", partition: undefined },
    {
      onDelivery: (delivery) => dispatcher.receive(Object.assign(delivery, { customId: delivery.message.routingKey })),
      onSettled: (delivery) => dispatcher.onSettled(delivery),
    },
    new DispatchDetector({ dispatch: "non-reliable" }),
  );
  for (let i = 0; i < 2 * count; i++) {
    ledger.receive(delivered(i, { routingKey: `${i % count} of ${count}` }), 0);
  }
  return { dispatcher, ledger };
}

test("examines a waiting duplicate again only when its own original has settled", async () => {
  const { dispatcher } = queueTwice(100);
  const admit = vi.spyOn(DuplicateFilter.prototype, "admit");
  onTestFinished(() => admit.mockRestore());
  await run(dispatcher, () => {}, { limit: 100 });
  expect(dispatcher.counts()).toMatchObject({ handled: 100, duplicates: 100, withheld: 0 });
  expect(admit.mock.calls.length).toBe(100);
});

test("replaces every message of a full buffer with its duplicate", { tags: "slow" }, () => {
  const { dispatcher, ledger } = queueTwice(10_000);
  ledger.receive(delivered(20_000), 0);
  expect(dispatcher.counts()).toMatchObject({ dropped: 10_001, withheld: 0 });
  expect(dispatcher.snapshot().queued).toBe(10_000);
});
