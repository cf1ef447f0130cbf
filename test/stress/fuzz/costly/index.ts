import { binaryInputs } from "./binary.ts";
import { jsonInputs } from "./json.ts";

const inputs = Object.values({ ...jsonInputs, ...binaryInputs });

export const costlyInputCount: number = inputs.length;

/**
 * Runs one of the large inputs that mutation would never produce. Its only checks are the fuzzer's limits on time and
 * heap. Returns whether the input was accepted.
 */
export async function runCostlyInput(seed: number): Promise<boolean> {
  const run = await (inputs[seed % inputs.length] as (typeof inputs)[number])();
  try {
    run();
    return true;
  } catch {
    return false;
  }
}
