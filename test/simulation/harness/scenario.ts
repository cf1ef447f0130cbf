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

const define: Define = (title, script, options) => test(title, () => simulate(script, options));

const each: Scenario["each"] = (cases) => (title, script, options) => {
  const rows = cases.map((testCase): unknown[] => (Array.isArray(testCase) ? testCase : [testCase]));
  test.each(rows)(title, (...values) => simulate((sim) => script(sim, ...(values as never)), options));
};

/** Defines a test that runs in its own simulation. */
export const scenario: Scenario = Object.assign(define, { each });
