import process from "node:process";
import * as fc from "fast-check";
import type { Programs } from "../harness/programs.ts";
import { check } from "./check.ts";
import { scenarios } from "./generator.ts";
import type { Scenario } from "./scenario.ts";

/** Without `unbiased`, fast-check would begin each run with its smallest values. */
const oneRun = (seed: number) => ({ seed, numRuns: 1, plugins: [fc.unbiased(), fc.ignoreEqualValues()] });

const shrinkingCpuMs = 90_000;

/** The scenario with the given number. Any change to the generator renumbers the scenarios. */
export async function generate(number: number): Promise<Scenario> {
  let generated: Scenario | undefined;
  await fc.assert(
    fc.property(scenarios, (scenario) => {
      generated = scenario;
    }),
    oneRun(number),
  );
  return generated as Scenario;
}

/** Returns the simplest variant of a generated scenario for which `stillFails` holds. */
export async function shrink(
  number: number,
  stillFails: (result: Awaited<ReturnType<typeof check>>) => boolean,
  programs?: Programs,
): Promise<Scenario> {
  const deadline = cpuMs() + shrinkingCpuMs;
  let smallest = await generate(number);
  const property = fc.property(scenarios, async (scenario) => {
    const fails = cpuMs() < deadline && stillFails(await check(scenario, programs));
    smallest = fails ? scenario : smallest;
    return !fails;
  });
  // The assertion fails by design.
  await fc.assert(property, oneRun(number)).catch(() => {});
  return smallest;
}

export function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}
