import { expect, test } from "vitest";
import { type Gap, OffsetGaps } from "../../../../src/consumer/partition/offset-gaps.ts";
import type { DeliveredMessage } from "../../../../src/wire/delivered-message.ts";

const [oldOwner, newOwner] = ["http://a:6650", "http://b:6650"];

interface Details {
  ageMs?: number;
  ttlMs?: number;
  task?: string;
  deliveryCount?: number;
}

function start(isShared = false) {
  const reported: Gap[] = [];
  const gaps = new OffsetGaps(isShared, (gap) => reported.push(gap));
  gaps.onOpen(false);

  /** Receives the offsets from `first` to `last`, which `brokerAddr` has stored. */
  function receive(first: number, last: number, brokerAddr: string, details: Details = {}): void {
    const { ageMs = 10_000, ttlMs, task, deliveryCount = 1 } = details;
    const publishTime = Date.now() - ageMs;
    const attributes = {
      ...(ttlMs && { "x-danube-deadline-ms": String(publishTime + ttlMs) }),
      ...(task && { "x-danube-root-msg-id": task }),
    };
    for (let offset = first; offset <= last; offset++) {
      const msgId = { topicOffset: BigInt(offset), brokerAddr };
      gaps.onMessage({ msgId, publishTime, attributes, deliveryCount } as DeliveredMessage);
    }
  }

  return { gaps, receive, reported, counts: () => reported.map(({ count }) => count) };
}

test.each<[string, string, Details, Details, number[]]>([
  ["between two owners", newOwner, {}, {}, [90]],
  ["among messages that cannot have expired yet", newOwner, { ttlMs: 60_000 }, { ttlMs: 60_000 }, [90]],
  ["within the log of one owner", oldOwner, {}, {}, []],
  ["after an expired message", newOwner, { ttlMs: 5_000 }, {}, []],
  ["before a message with a short time to live", newOwner, {}, { ttlMs: 5_000, ageMs: 1_000 }, []],
  ["after a task", newOwner, { task: "t" }, {}, []],
  ["after a redelivery", newOwner, { deliveryCount: 2 }, {}, []],
  ["before a redelivery", newOwner, {}, { deliveryCount: 2 }, []],
  ["before messages that are newer than the stream", newOwner, {}, { ageMs: -10_000 }, []],
])("a gap before a full cache, %s", (_, owner, before, after, expected) => {
  const { receive, counts } = start();
  receive(0, 9, oldOwner, before);
  receive(100, 1_123, owner, after);
  expect(counts()).toEqual(expected);
});

test("a gap before a short backlog is not a loss", () => {
  const { receive, counts } = start();
  receive(0, 9, oldOwner);
  receive(100, 199, newOwner);
  receive(200, 1_200, newOwner, { ageMs: -10_000 });
  expect(counts()).toEqual([]);
});

test.each([
  [true, 11, [1]],
  [true, 10, []],
  [false, 11, []],
])("a stream that follows a move (%s) and starts at offset %i", (followsMove, first, expected) => {
  const { gaps, receive, counts } = start();
  receive(0, 9, oldOwner);
  gaps.onOpen(followsMove);
  receive(first, 1_200, newOwner);
  expect(counts()).toEqual(expected);
});

test("a new owner that redelivers the old log has not lost it", () => {
  const { gaps, receive, counts } = start();
  receive(0, 9, oldOwner);
  gaps.onOpen(true);
  receive(5, 9, oldOwner);
  receive(15, 20, newOwner);
  expect(counts()).toEqual([]);
});

test("the range covers the time between the gap's neighbours", () => {
  const { gaps, receive, reported } = start();
  receive(1, 1, oldOwner, { ageMs: 600_000 });
  gaps.onOpen(true);
  receive(5, 5, newOwner, { ageMs: 300_000 });
  expect(reported.map(({ from, to }) => [from, to].map((time) => Math.round((Date.now() - time) / 60_000)))).toEqual([
    [11, 4],
  ]);
});

test.each<[string, [number, number][], number[]]>([
  ["a lone consumer reports it", [[100, 1_123]], [90]],
  [
    "a consumer that misses later messages too has a replica",
    [
      [100, 199],
      [201, 1_123],
    ],
    [],
  ],
  [
    "a consumer that receives one of its messages later has had a replica",
    [
      [100, 199],
      [50, 50],
      [200, 1_123],
    ],
    [],
  ],
])("a gap in a shared subscription: %s", (_, ranges, expected) => {
  const { receive, counts } = start(true);
  receive(0, 9, oldOwner);
  for (const [first, last] of ranges) {
    receive(first, last, newOwner);
  }
  expect(counts()).toEqual(expected);
});

test("messages from the write buffer, which all have the offset 0, leave no gap", () => {
  const { receive, counts } = start();
  receive(0, 0, oldOwner);
  receive(0, 0, oldOwner);
  receive(10, 1_123, newOwner);
  expect(counts()).toEqual([]);
});
