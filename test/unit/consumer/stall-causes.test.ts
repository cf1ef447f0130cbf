import { expect, test } from "vitest";
import { resolvePolicy } from "../../../src/admin/subscriptions.ts";
import { formatAdvice } from "../../../src/consumer/diagnostics/explain.ts";
import { ReceivedOffsets } from "../../../src/consumer/diagnostics/received-offsets.ts";
import {
  type Evidence,
  findCauses,
  isReplicaFrozen,
  type Sample,
} from "../../../src/consumer/diagnostics/stall-causes.ts";
import type { DeliveredMessage } from "../../../src/wire/delivered-message.ts";

// States that the embedded broker cannot reach, or only by chance. test/simulation/consumer/broker-stalls.test.ts has
// the others.

const blocked = { suggestions: ["The dispatcher did not report its window."] };
const withoutEnd = { endBefore: 0, end: Number.POSITIVE_INFINITY };

function sampleOf(changes: Partial<Sample>): Sample {
  const diagnosis = { status: "backlogged_or_stalled", diagnosis: "", suggestions: [] };
  return { ...diagnosis, consumers: 1, backlog: 20, open: 0, end: 100, endBefore: changes.end ?? 100, ...changes };
}

interface State extends Partial<Pick<Evidence, "type">> {
  both?: Partial<Sample>;
  later?: Partial<Sample>;
  /** The offset of a first delivery. */
  received?: number;
  redeliveries?: number;
}

function causesOf({ type = "shared", both = {}, later, received: offset, redeliveries = 5 }: State) {
  const received = new ReceivedOffsets();
  if (offset !== undefined) {
    received.add({ msgId: { topicOffset: BigInt(offset) }, deliveryCount: 1 } as DeliveredMessage);
  }
  return findCauses({
    type,
    earlier: sampleOf(both),
    later: sampleOf({ ...both, ...later }),
    received,
    waitedMs: 20_000,
    readPolicy: async () => resolvePolicy({ maxRedeliveryCount: redeliveries }),
    readWindow: async () => 10,
  });
}

test.each<[string, State]>([
  ["a topic that has moved while it was empty", { both: { ...blocked, backlog: 1, end: 0 } }],
  ["a cursor that stays at a skipped message", { received: 99 }],
  ["a stream that other replicas keep up with", { both: { backlog: 1 }, later: { end: 500 } }],
  ["a single message in a log without a known end", { both: { ...withoutEnd, backlog: 1 } }],
  ["a backlog that shrinks in a log without a known end", { both: withoutEnd, later: { backlog: 19 } }],
  ["a dispatcher that was slow once", { later: blocked }],
  ["a blocked dispatcher that has delivered everything", { both: blocked, received: 99 }],
  ["a standby of a consumer that reads slowly", { type: "failover", both: { ...blocked, consumers: 2 } }],
  ["a paused replica under a policy without a practical limit", { both: { open: 1 }, redeliveries: 1_000_000 }],
  ["a paused replica with expired messages at the end", { both: { open: 1 }, received: 85 }],
  ["a message that went to another replica", { both: { open: 1, consumers: 2 }, later: { end: 101, backlog: 21 } }],
])("%s is no stall", async (_, state) => {
  expect(await causesOf(state)).toEqual([]);
});

test.each<[State, string[]]>([
  [{ received: 79 }, ["unreadable-log"]],
  [{ both: withoutEnd }, ["unreadable-log"]],
  // A paused replica's long job looks the same.
  [{ both: { ...withoutEnd, open: 1 } }, []],
  [{ received: 79, later: { endBefore: 110, backlog: 33, end: 118 } }, ["unreadable-log"]],
  [{ both: { backlog: 100 }, later: { endBefore: 110, backlog: 113, end: 118 } }, ["unreadable-log"]],
  [{ both: { ...blocked, consumers: 2 } }, ["blocked-dispatcher", "frozen-replica"]],
  [{ type: "failover", both: { ...blocked, consumers: 2 }, received: 90 }, ["blocked-dispatcher"]],
  [{ both: { open: 1, consumers: 2 }, later: { end: 102, backlog: 22 } }, ["blocking-policy"]],
])("%j has the causes %j", async (state, causes) => {
  expect(await causesOf(state)).toEqual(causes);
});

test.each<[Partial<Sample>, Partial<Sample>, boolean]>([
  [{}, {}, true],
  [{ consumers: 3 }, {}, false],
  [{ consumers: 1 }, { consumers: 1 }, false],
  [{ open: 9 }, {}, false],
  [{}, { open: 9 }, false],
  [{}, { backlog: 10 }, false],
])("with %j before a redelivery and %j after it, a replica is frozen: %s", async (before, after, isFrozen) => {
  const full = (changes: Partial<Sample>) => sampleOf({ consumers: 2, open: 10, ...changes });
  expect(await isReplicaFrozen(full(before), full(after), async () => 10)).toBe(isFrozen);
});

test.each<[Partial<Sample>, RegExp]>([
  [{}, /idle, the broker cannot read .*topics unload \/default\/a".*seek \/default\/a 'my jobs' OFFSET"/],
  [blocked, /first publish a message to \/default\/a/],
  [{ open: 1, consumers: 2 }, /policy \/default\/a 'my jobs' --redeliveries 1000000"; or a replica is frozen/],
])("explain() names the fixes for %j", (changes, advice) => {
  expect(formatAdvice("/default/a", "my jobs", sampleOf(changes))).toMatch(advice);
});
