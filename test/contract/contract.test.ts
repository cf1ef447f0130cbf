import { expect, inject, test } from "vitest";
import { generations, versionOf } from "../../src/testing/generations.ts";
import { allCases as cases } from "./all-cases.ts";
import { useBrokers } from "./brokers.ts";
import { casesFor, runCase } from "./fixture.ts";
import { nodeInstruments } from "./instruments-node.ts";
import { peers } from "./peers.ts";

const { runtime, generation } = inject("run");
const world = await useBrokers(inject("run"));

test("runs on the configured runtime", () => {
  expect("Deno" in globalThis ? "deno" : "Bun" in globalThis ? "bun" : "node").toBe(runtime);
});

test("the list of contract cases is complete and has no duplicate names", () => {
  expect(world.urls).not.toEqual([]);
  expect(generations).toContain(generation);
  expect(new Set(cases.map(({ name }) => name)).size).toBe(cases.length);
  const asked = new Set(generations.flatMap((one) => casesFor(cases, versionOf(one))));
  expect(cases.filter((one) => !asked.has(one))).toEqual([]);
  for (const start of Object.values(peers).flatMap((tests) => Object.values(tests))) {
    const found = cases.filter(({ name }) => name.startsWith(start));
    expect(found, `case listed in peers.ts: ${start}`).toHaveLength(1);
  }
});

for (const one of casesFor(cases, versionOf(generation))) {
  test(one.name, () => runCase(one, world, nodeInstruments));
}
