// Topics, subscriptions, brokers and error names can be generated without end, so no table may grow with them.
import * as api from "@opentelemetry/api";
import { expect, test, vi } from "vitest";
import type { Danube } from "../../../src/entries/main.ts";
import { openTelemetry } from "../../../src/entries/otel.ts";
import type { OpenTelemetryApi } from "../../../src/otel/api.ts";
import { maxSeries } from "../../../src/otel/conventions.ts";
import { sourcesOf } from "../../../src/otel/metric-sources.ts";
import { ClientMetrics } from "../../../src/otel/metrics.ts";

const range = (length: number) => Array.from({ length }, (_, i) => i);

function createMetrics(stalls: object[] = []): ClientMetrics {
  return new ClientMetrics({ status: () => ({ counters: {}, stalls }) } as unknown as Danube, (name) => name);
}

/** An API whose meter exposes what the client records and observes. */
function createApi() {
  const recorded: object[] = [];
  let collect: (result: object) => void = () => {};
  const meter = {
    createHistogram: () => ({ record: (_: number, attributes: object) => recorded.push(attributes) }),
    createCounter: () => ({ add() {} }),
    createObservableCounter: () => ({}),
    createObservableUpDownCounter: () => ({}),
    addBatchObservableCallback: (callback: typeof collect) => (collect = callback),
  };
  function observed(): unknown[] {
    const observe = vi.fn();
    collect({ observe });
    return observe.mock.calls.map(([, , { topic }]) => topic);
  }
  const fake = { ...api, metrics: { getMeter: () => meter } } as unknown as OpenTelemetryApi<api.Context>;
  return { fake, recorded, observed };
}

test("evicts the outboxes of old topics, unless they have messages", () => {
  const metrics = createMetrics();
  metrics.outbox("busy").inFlight++;
  for (const i of range(maxSeries + 5)) {
    metrics.outbox(`idle-${i}`);
  }
  const inFlight = metrics.read().filter(({ name }) => name === "inFlight");
  expect(inFlight).toHaveLength(maxSeries);
  expect(inFlight[0]).toMatchObject({ value: 1, attributes: { "messaging.destination.name": "busy" } });
});

test("reports 0 only for recent stalls", () => {
  const stalls = range(maxSeries + 5).map((i) => ({ code: "RUN_FAILED", topic: `topic-${i}` }));
  const metrics = createMetrics(stalls);
  metrics.read();
  stalls.length = 0;
  expect(metrics.read().filter(({ name }) => name === "stalls")).toHaveLength(maxSeries);
});

test("keeps the counters of the latest closed subscriptions", () => {
  const { fake, observed } = createApi();
  const sources = sourcesOf(fake);
  const count = 10 * maxSeries + 5;
  const source = {
    read: () => range(count).map((i) => ({ name: "missed" as const, value: 1, attributes: { topic: `${i}` } })),
  };
  sources.add(source);
  sources.end(source);
  const topics = observed();
  expect([topics.length, topics[0], topics.at(-1)]).toEqual([10 * maxSeries, "5", `${count - 1}`]);
});

test.for(["topic", "url"])("caches attributes, but not for every %s", (varied) => {
  const { fake, recorded } = createApi();
  const telemetry = openTelemetry(fake);
  const message = {
    topic: "/default/orders",
    partition: undefined,
    subscription: "billing",
    url: "http://a:1",
    attributes: {},
  };
  const acknowledge = (i: number) => telemetry.acknowledging?.({ ...message, [varied]: `name-${i}` })(undefined);
  for (const i of [0, ...range(maxSeries + 1), 0]) {
    acknowledge(i);
  }
  expect(recorded[1]).toBe(recorded[0]);
  expect(recorded.at(-1)).not.toBe(recorded[0]);
  expect(recorded.at(-1)).toEqual(recorded[0]);
});
