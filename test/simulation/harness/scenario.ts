import { test } from "vitest";
import { type Simulation, type SimulationOptions, simulate } from "./simulation.ts";

type Define<Values extends readonly unknown[] = []> = (
  title: string,
  script: (simulation: Simulation, ...values: Values) => Promise<void>,
  options?: SimulationOptions,
) => void;

interface Scenario extends Define {
  /** Like `test.each`. The script receives the simulation, followed by the case. A case that is an array is spread. */
  each<const Case>(cases: readonly Case[]): Define<[Case] extends [readonly unknown[]] ? [...Case] : [Case]>;
}

function scenarioWithTag(tag: string): Scenario {
  const define: Define = (title, script, options) => test(title, { tags: tag }, () => simulate(script, options));
  const each: Scenario["each"] = (cases) => (title, script, options) => {
    const rows = cases.map((testCase): unknown[] => (Array.isArray(testCase) ? testCase : [testCase]));
    test.each(rows)(title, { tags: tag }, (...values) => simulate((sim) => script(sim, ...(values as never)), options));
  };
  return Object.assign(define, { each });
}

/** Defines a test that runs in its own simulation. `npm test` runs the first row of a table, and no `slow` scenario. */
export const scenario: Scenario & { slow: Scenario } = Object.assign(scenarioWithTag("sampled"), {
  slow: scenarioWithTag("slow"),
});
