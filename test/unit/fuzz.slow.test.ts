import { expect, test } from "vitest";
import { fuzz } from "../stress/fuzz/fuzz.ts";
import { targets } from "../stress/fuzz/targets.ts";

const inputs = 1_000;

test.each(Object.keys(targets))("the %s fuzz target handles mutated inputs without crashing", async (target) => {
  const result = await fuzz({ target, first: 1, inputs, seconds: Number.POSITIVE_INFINITY, limitMs: 30_000 });
  expect(result.inputs).toBe(inputs);
  // Otherwise the mutations would be too weak or too strong to reach much of the parser.
  expect(result.accepted).toBeGreaterThan(0);
  expect(result.accepted).toBeLessThan(inputs);
});
