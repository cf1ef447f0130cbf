import { test } from "vitest";
import { type Simulation, type SimulationOptions, simulate } from "./simulation.ts";

/** Defines a test that runs in its own simulation. */
export function scenario(
  title: string,
  script: (simulation: Simulation) => Promise<void>,
  options?: SimulationOptions,
): void {
  test(title, () => simulate(script, options));
}
