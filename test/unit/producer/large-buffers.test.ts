import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { sweepIntervalMs } from "../../../src/cluster/cluster.ts";
import { CallFailure } from "../../../src/entries/main.ts";
import { QueueEntry } from "../../../src/producer/pipeline/queue-entry.ts";
import { type Handler, scriptedClient } from "../../support/scripted-cluster.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const large = (fill: number) => new Uint8Array(5_000).fill(fill);

function setUp(sendMessage: Handler = () => ({})) {
  const { danube } = scriptedClient({ sendMessage });
  const attempts = vi.spyOn(QueueEntry.prototype, "send");
  onTestFinished(async () => {
    attempts.mockRestore();
    await danube.close({ timeoutMs: 0 });
  });
  return {
    create: () => danube.createProducer({ topic: "/default/t", order: "none", dispatch: "reliable" }),
    /** The number of different buffers that attempts have used. */
    bufferCount: () =>
      new Set((attempts.mock.contexts as QueueEntry[]).map(({ message }) => message.request.buffer)).size,
  };
}

test("large messages reuse a buffer until a producer is idle or closes", async () => {
  const { create, bufferCount } = setUp();
  const first = await create();
  await first.send(large(1));
  await first.send(large(2));
  expect(bufferCount()).toBe(1);
  await vi.advanceTimersByTimeAsync(2 * sweepIntervalMs);
  await first.send(large(3));
  expect(bufferCount()).toBe(2);
  await first.close();
  await (await create()).send(large(4));
  expect(bufferCount()).toBe(3);
});

test("later messages do not change a large message that waits for its retry", async () => {
  const received: Uint8Array[] = [];
  const { create } = setUp(({ payload }) => {
    if (received.push(payload) === 1) {
      throw new CallFailure("refused", "the broker refused the stream");
    }
  });
  const { send } = await create();
  const retried = send(large(1));
  await vi.advanceTimersByTimeAsync(0);
  const later = [send(large(2)), send(large(3))];
  await vi.advanceTimersByTimeAsync(5_000);
  await Promise.all([retried, ...later]);
  expect(received.toSorted((a, b) => Number(a[0]) - Number(b[0]))).toEqual([1, 1, 2, 3].map(large));
});
