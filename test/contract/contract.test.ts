import { expect, inject, test } from "vitest";
import { generations, versionOf } from "../../src/testing/versions/generations.ts";
import { allCases as cases, isConcurrent } from "./all-cases.ts";
import { useBrokers } from "./brokers.ts";
import { casesFor, runCase } from "./fixture.ts";
import { nodeInstruments } from "./instruments-node.ts";
import { shareOf } from "./share.ts";

const { runtime, generation, telemetry } = inject("run");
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

test("the list of contract cases is complete and has no duplicate names", () => {
  expect(fixture.urls).not.toEqual([]);
  expect(generations).toContain(generation);
  expect(new Set(cases.map(({ name }) => name)).size).toBe(cases.length);
  const selected = new Set(generations.flatMap((generation) => casesFor(cases, versionOf(generation))));
  expect(cases.filter((testCase) => !selected.has(testCase))).toEqual([]);
});

// Overlapping cases hang a real Danube 0.4 for good.
const mayOverlap = fixture.broker !== "real" || generation !== "0.4";

for (const testCase of casesFor(shareOf(cases, inject("run")), versionOf(generation))) {
  test(testCase.name, { concurrent: mayOverlap && isConcurrent(testCase.name) }, () =>
    runCase(testCase, fixture, instruments),
  );
}
