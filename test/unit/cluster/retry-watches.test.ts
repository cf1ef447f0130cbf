import { expect, test } from "vitest";
import { RetryWatches } from "../../../src/cluster/errors/retry-watches.ts";
import { DanubeError } from "../../../src/errors.ts";

const topic = "/default/orders";
const error = new DanubeError("UNAVAILABLE", "connection refused");

test.each([
  [topic, true],
  [`${topic}-part-12`, true],
  ["orders", true],
  [`${topic}-eu`, false],
  [`${topic}-part-time`, false],
  [`${topic}-part-0-dlq`, false],
  ["orders-part-time", false],
  ["orders-part-1", false],
])("a watch of a topic and a subject records a failure of %s: %s", (name, isRecorded) => {
  const retries = new RetryWatches();
  const watch = retries.watch(topic, "orders");
  retries.record(name, error);
  expect(watch.latestFailure).toBe(isRecorded ? error : undefined);
});

test("a watch records only the failures between its start and its stop", () => {
  const retries = new RetryWatches();
  const [stopped, active] = [retries.watch(topic), retries.watch(topic)];
  stopped.stop();
  stopped.stop();
  retries.record(topic, error);
  expect(stopped.latestFailure).toBeUndefined();
  expect(active.latestFailure).toBe(error);
  expect(retries.watch(topic).latestFailure).toBeUndefined();
});
