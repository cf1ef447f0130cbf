import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { runOn } from "../../../scripts/runtimes.ts";
import { execute } from "./execute.ts";
import { plant, plantedBugs } from "./planted-bugs.ts";
import type { Scenario } from "./scenario.ts";
import scenario from "./scenarios/many-faults.json" with { type: "json" };

const traceOf = async (seed = scenario.seed) => (await execute({ ...(scenario as Scenario), seed })).trace;

test("the seed alone determines a scenario's trace, also in another process", async () => {
  const trace = await traceOf();
  expect(await traceOf(scenario.seed + 1)).not.toBe(trace);
  expect(await traceOf()).toBe(trace);

  const file = (path: string) => fileURLToPath(new URL(path, import.meta.url));
  const { output } = await runOn("node", [file("main.ts"), "--replay", file("scenarios/many-faults.json")]);
  expect(output).toContain(`trace ${trace}`);
});

test.each(Object.keys(plantedBugs))("the bug %s can be planted in the current sources", async (name) => {
  await expect(plant(name)).resolves.toBeDefined();
});
