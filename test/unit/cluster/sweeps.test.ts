import { expect, onTestFinished, test, vi } from "vitest";
import { sweepIntervalMs } from "../../../src/cluster/cluster.ts";
import { createConnectionPool, directTarget } from "../../../src/cluster/connections/connection-pool.ts";
import { createEventLog } from "../../../src/events.ts";
import { createSweeper } from "../../../src/lib/timers.ts";

// Each timer of a Durable Object's client can block a `blockConcurrencyWhile` callback.
test("a pool in a Worker sweeps once after 5 s, and then only once a minute", () => {
  vi.useFakeTimers({ now: 0 });
  onTestFinished(() => void vi.useRealTimers());
  const times: number[] = [];
  const pool = createConnectionPool({
    createTransport: () => ({ isTransferring: () => false, close() {} }) as never,
    transportOptions: {} as never,
    events: createEventLog(() => {}),
    lastResponses: new Map(),
    maxUnresponsiveMs: 10_000,
    sweeper: createSweeper(sweepIntervalMs),
    reportRunning: () => times.push(Date.now()) > 0,
  });
  pool.connection(directTarget("http://broker.test"));
  vi.advanceTimersByTime(130_000);
  expect(times).toEqual([5_000, 60_000, 120_000]);
});
