import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { runOn } from "../../../scripts/runtimes.ts";
import { execute } from "./execute.ts";
import { plant, plantedBugs } from "./planted-bugs.ts";
import type { Scenario } from "./scenario.ts";
import scenario from "./scenarios/many-faults.json" with { type: "json" };

const traceOf = async (seed = scenario.seed) => (await execute({ ...(scenario as Scenario), seed })).trace;

test("a scenario gives the same trace in two runs, and in another process", async () => {
  const traces = new Set([await traceOf(), await traceOf()]);
  expect(traces.size).toBe(1);

  const file = (path: string) => fileURLToPath(new URL(path, import.meta.url));
  const { output } = await runOn("node", [file("main.ts"), "--replay", file("scenarios/many-faults.json")]);
  expect(output).toContain(`trace ${[...traces]}`);
});

test("another seed gives another trace", async () => {
  expect(await traceOf(scenario.seed + 1)).not.toBe(await traceOf());
});

test.each(Object.keys(plantedBugs))("the bug %s can be planted in the current sources", async (name) => {
  await expect(plant(name)).resolves.toBeDefined();
});
