import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, test } from "vitest";
import { offsetOf } from "../../../src/consumer/delivery.ts";
import { run } from "../../../src/consumer/dispatch/run.ts";
import { createDispatcherFixture } from "./messages.ts";

function start() {
  const fixture = createDispatcherFixture();
  const workload = fixture.dispatcher.createWorkload();
  function waitingOffsets(): number[] {
    const waiting = fixture.partition.source.currentDeliveries().filter((delivery) => workload.isWaiting(delivery));
    expect(workload.waiting()).toEqual(waiting);
    return waiting.map(({ message }) => offsetOf(message));
  }
  return { ...fixture, waitingOffsets };
}

test("a message waits while it is queued for a reader, also after it was requeued", () => {
  const { dispatcher, deliver, waitingOffsets } = start();
  deliver(1, 2, 3);
  expect(waitingOffsets()).toEqual([]);
  dispatcher.startReader({});
  const first = dispatcher.shift() ?? expect.unreachable();
  expect(waitingOffsets()).toEqual([2, 3]);
  dispatcher.requeue(first);
  expect(waitingOffsets()).toEqual([1, 2, 3]);
});

test.each([
  { concurrency: 2, offsets: [2, 3] },
  { concurrency: 3, offsets: [3] },
])("a message that run() has taken waits, unless only its key holds it: %j", async ({ concurrency, offsets }) => {
  const { dispatcher, partition, waitingOffsets } = start();
  for (const [offset, routingKey] of ["a", undefined, "a", undefined].entries()) {
    dispatcher.receive(partition.deliver(offset, { routingKey }));
  }
  const jobs = Promise.withResolvers<void>();
  const running = run(dispatcher, () => jobs.promise, { concurrency, limit: 4 });
  await nextTurn();
  expect(waitingOffsets()).toEqual(offsets);
  jobs.resolve();
  await running;
});
