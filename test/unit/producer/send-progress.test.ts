import { expect, test, vi } from "vitest";
import { SendProgress } from "../../../src/producer/diagnostics/send-progress.ts";
import { createSendQueue } from "../../../src/producer/pipeline/send-queue.ts";

test("a sample reads the queue once, however many partitions are waiting", () => {
  const senders = Array.from({ length: 50 }, (_, i) => ({
    destination: i,
    counts: { added: 2, settled: 0, responses: 0 },
    currentError() {},
  }));
  // Only the oldest message of the last partition is waiting for the broker.
  const entries = senders.flatMap((sender, i) => [i < 49, false].map((value) => ({ sender, isDelayed: () => value })));
  const iterate = vi.fn(() => entries.values());
  const deadlines = { createGroup: () => ({ [Symbol.iterator]: iterate, oldest() {} }) };
  const options = { topic: "/default/rows", order: "partition", sendTimeoutMs: 60_000 } as const;
  const unused = {} as never;
  const queue = createSendQueue(options, senders as never, unused, deadlines as never, unused, unused);
  const onWaiting = vi.fn();

  new SendProgress(unused, { onWaiting } as never, options, queue, senders as never).sample();

  expect(onWaiting.mock.calls.map(([destination]) => destination)).toEqual([49]);
  expect(iterate).toHaveBeenCalledOnce();
});
