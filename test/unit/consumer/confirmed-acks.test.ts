import { expect, test } from "vitest";
import { ConfirmedAcks, watchReplicas } from "../../../src/consumer/deduplication/confirmed-acks.ts";
import type { DispatchDetector } from "../../../src/consumer/partition/dispatch-detector.ts";
import { Ledger } from "../../../src/consumer/partition/ledger.ts";

const names = { topic: "/default/orders", subscription: "billing" };
const progress = {
  partition: undefined,
  brokerUrl: "",
  offset: 9,
  publishTime: 9,
  pendingOffsets: [],
  hasReplicas: true,
  isConfirmed: true,
};

test("only a replica that has stayed open since a close rules out a seek", () => {
  const [closing, replica] = [{ options: { ...names } }, { options: { ...names } }];
  const others = [{ options: { ...names, subscription: "mail" } }, { options: { ...names, topic: "/default/other" } }];
  const open = new Set([closing, replica, ...others]);
  const acks = new ConfirmedAcks({ id: 0 }, "cluster");
  acks.record(progress, watchReplicas(open, closing.options));
  expect(acks.mayBeRewound(undefined)).toBe(false);
  open.delete(replica);
  open.add({ options: { ...names } });
  expect(acks.mayBeRewound(undefined)).toBe(true);
});

test.each([
  ["a duplicate", 0, [5]],
  ["a handled message", 1, []],
])("a close expects the next offset only after a duplicate (last: %s)", (_, attempts, pendingOffsets) => {
  const listener = { onDelivery: (delivery: { attempts: number }) => (delivery.attempts = attempts) };
  const detector = { dispatch: "reliable" } as DispatchDetector;
  const ledger = new Ledger({ ...names, partition: undefined }, { ...listener, acknowledge: () => true }, detector);
  ledger.receive(
    { msgId: { topicOffset: 4, producerId: 1n }, attributes: {}, publishTime: 1, requestId: 0 } as never,
    1,
  );
  ledger.markHandled([...ledger.unacked.values()][0] as never);
  expect(ledger.ackProgress(true)?.pendingOffsets).toEqual(pendingOffsets);
});
