import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { stalledAfterMs } from "../../../src/cluster/health/stall-monitor.ts";
import { DanubeError } from "../../../src/errors.ts";
import { SendStalls } from "../../../src/producer/diagnostics/send-stalls.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const topic = "/default/orders";
const partition = { name: `${topic}-part-1`, topic };
const timeout = new DanubeError("TIMEOUT", "no response");

function setUp() {
  const cluster = { stalls: { watch() {}, check() {} }, tokenOutage() {} };
  const stalls = new SendStalls(cluster as never, new Map());
  return { stalls, messages: () => stalls.conditions().map(({ message }) => message) };
}

test.each([
  ["a timeout", 1, timeout],
  ["a final error with an unknown outcome", 1, new DanubeError("PROTOCOL", "cut off", { outcome: "unknown" })],
  ["a rejection", 0, new DanubeError("PERMISSION_DENIED", "denied", { outcome: "rejected" })],
])("a long wait that ends in %s gives %i stall reports", (_, count, error) => {
  const { stalls, messages } = setUp();
  stalls.onFailure(partition, stalledAfterMs, error, undefined);
  expect(messages()).toHaveLength(count);
});

test("a stall names only the partitions that are affected", () => {
  const { stalls, messages } = setUp();
  stalls.onFailure(partition, stalledAfterMs, timeout, undefined);
  expect(messages()).toEqual([expect.stringContaining(`no message to ${partition.name} was acknowledged`)]);
});

test("a failed creation continues the silence of earlier sends", () => {
  const { stalls, messages } = setUp();
  stalls.onFailure(partition, stalledAfterMs - 1_000, timeout, undefined);
  vi.advanceTimersByTime(1_000);
  stalls.onFailure({ name: `create ${topic}`, topic }, 1_000, timeout, undefined);
  expect(messages()).toHaveLength(1);
});
