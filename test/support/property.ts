import process from "node:process";
import * as fc from "fast-check";
import { type Random, randomFrom, seeded } from "./random.ts";

/** Deterministic by default. `SEED=7 RUNS=10` uses a different seed and ten times as many runs. */
function parameters(runs: number): { seed: number; numRuns: number } {
  const { SEED = "1", RUNS = "1" } = process.env;
  return { seed: Number(SEED), numRuns: runs * Number(RUNS) };
}

export function check<T>(property: fc.Property<T>, runs: number, examples: T[] = []): Promise<void> {
  return fc.assert(property, { ...parameters(runs), examples });
}

/** Any 64-bit unsigned integer. Half of them are at a power of two, where the length of a varint changes. */
export const uint64: fc.Arbitrary<bigint> = fc.oneof(
  fc.bigInt(0n, 2n ** 64n - 1n),
  fc.tuple(fc.bigInt(0n, 64n), fc.bigInt(0n, 1n)).map(([bits, delta]) => BigInt.asUintN(64, 2n ** bits - delta)),
);

/** Well-formed strings, some of them longer than the 127 bytes that a one-byte length holds. */
export const unicode: fc.Arbitrary<string> = fc.oneof(
  { weight: 3, arbitrary: fc.string({ unit: "binary" }) },
  fc.string({ minLength: 120, maxLength: 200 }),
);

/**
 * For values that depend on earlier ones, such as a schema and its data. The first choices come from an array that
 * fast-check can shrink, and any further ones from a seed.
 */
export const choices: fc.Arbitrary<() => Random> = fc
  .noBias(fc.tuple(fc.array(fc.nat(), { maxLength: 100, size: "max" }), fc.noShrink(fc.integer())))
  .map(([first, seed]) => () => {
    const remaining = [...first];
    const { next } = seeded(seed);
    return randomFrom(() => (remaining.length > 0 ? (remaining.shift() as number) / 2 ** 31 : next()));
  });
