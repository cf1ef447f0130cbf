import { expect, inject, test } from "vitest";
import { allCases as cases, isConcurrent } from "./all-cases.ts";
import { useBrokers } from "./brokers.ts";
import { runCase } from "./fixture.ts";
import { nodeInstruments } from "./instruments-node.ts";
import { shareOf } from "./share.ts";

const { runtime, telemetry } = inject("run");
const fixture = await useBrokers(inject("run"));
const instruments = { ...nodeInstruments, telemetry: telemetry && (await startTelemetry()) };

async function startTelemetry() {
  (await import("../unit/otel/sdk.ts")).startSdk();
  const { openTelemetry } = await import("@danube-messaging/client/otel");
  return openTelemetry(await import("@opentelemetry/api"));
}

test("runs on the configured runtime", () => {
  expect("Deno" in globalThis ? "deno" : "Bun" in globalThis ? "bun" : "node").toBe(runtime);
});

test("the list of contract cases has no duplicate names", () => {
  expect(fixture.urls).not.toEqual([]);
  expect(new Set(cases.map(({ name }) => name)).size).toBe(cases.length);
});

for (const testCase of shareOf(cases, inject("run"))) {
  test(testCase.name, { concurrent: isConcurrent(testCase.name) }, () => runCase(testCase, fixture, instruments));
}
