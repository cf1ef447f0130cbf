import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { classify } from "../../../src/cluster/errors/error-table.ts";
import {
  type FailoverRecord,
  type FailoverRecords,
  failoverRecordOf,
  recordCreation,
  recordFailure,
} from "../../../src/cluster/routing/failovers.ts";
import type { Owner } from "../../../src/cluster/routing/ownership.ts";
import { CallFailure } from "../../../src/transport/call-failure.ts";
import { NotFound, Unavailable } from "../../../src/wire/code.ts";

const topic = "/default/orders";
const unreachable = new CallFailure("unreachable", "connection refused");
const moved = new CallFailure("status", "producer with id 1 not found", { status: NotFound });
const fromProxy = new CallFailure("status", "no healthy upstream", { status: Unavailable });

const ownerAt = (url: string) => ({ brokerUrl: url, target: { url } }) as Owner;

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** Fails a producer once a second, waits for `idleMs`, and recreates the producer with a new ID. */
function recreateAfter(failure: CallFailure, seconds: number, idleMs = 0, url = "http://b:6650"): FailoverRecord {
  const record = failoverRecordOf(new Map(), topic, "web");
  recordCreation(record, 1n, ownerAt("http://a:6650"), 5);
  for (let i = 0; i < seconds; i++) {
    recordFailure(record, classify("SendMessage", failure, topic).error, 10_000);
    vi.advanceTimersByTime(1_000);
  }
  vi.advanceTimersByTime(idleMs);
  recordCreation(record, 2n, ownerAt(url), 5);
  return record;
}

test.each([
  ["an unreachable broker", unreachable, 2, 2_000],
  ["a dead broker behind a proxy", fromProxy, 2, 2_000],
  ["a topic that has no owner for a long time", moved, 5, 5_000],
  ["a planned move", moved, 2, undefined],
])("measures the outage for %s", (_, failure, seconds, outageMs) => {
  expect(recreateAfter(failure, seconds).latest?.outageMs).toBe(outageMs);
});

test("ignores an outage whose last failure was over a minute ago", () => {
  expect(recreateAfter(unreachable, 2, 60_000).latest).toBeUndefined();
});

test("keeps the records of the 1,000 most recently created producers", () => {
  const records: FailoverRecords = new Map();
  const [oldest, next] = Array.from({ length: 1_001 }, (_, i) => failoverRecordOf(records, topic, `web-${i}`));
  expect(failoverRecordOf(records, topic, "web-1")).toBe(next);
  expect(failoverRecordOf(records, topic, "web-0")).not.toBe(oldest);
});
