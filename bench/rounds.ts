import { availableParallelism } from "node:os";
import process from "node:process";
import type { Measurement } from "./row.ts";

/** The duration of a benchmark. */
export interface RunSettings {
  rounds: number;
  /** Duration of each row in each round. */
  seconds: number;
}

/** A row with any type of result. */
interface Runnable<F> {
  run(seconds: number): Promise<F>;
}

/** Runs the rows sequentially in each round. Returns the results, grouped by round. */
export async function runRounds<F = Measurement>(
  rows: readonly Runnable<F>[],
  rounds: number,
  seconds: number,
  onRound: (results: F[]) => void = () => {},
): Promise<F[][]> {
  if (rows.length === 0) {
    console.error("no rows match the filter");
  }
  // Warm up the JIT compiler.
  await runRound(rows, Math.min(0.5, seconds));
  const results: F[][] = [];
  for (let round = 0; round < rounds; round++) {
    // Alternate the direction, so that no row always pays for the garbage of the same neighbor.
    const roundResults =
      round % 2 === 0 ? await runRound(rows, seconds) : (await runRound(rows.toReversed(), seconds)).toReversed();
    results.push(roundResults);
    onRound(roundResults);
  }
  return results;
}

async function runRound<F>(rows: readonly Runnable<F>[], seconds: number): Promise<F[]> {
  const results: F[] = [];
  for (const row of rows) {
    results.push(await row.run(seconds));
  }
  return results;
}

/** Returns the context that is needed to interpret a result. */
export function getRunInfo({ rounds, seconds }: RunSettings): RunSettings & { runtime: string; cores: number } {
  return { runtime: detectRuntime(), cores: availableParallelism(), rounds, seconds };
}

export function formatRunInfo(runInfo: Record<string, string | number>): string {
  return Object.entries(runInfo)
    .map(([name, value]) => `${name}: ${value}`)
    .join(", ");
}

function detectRuntime(): string {
  const { deno, bun, node } = process.versions as Record<string, string | undefined>;
  return deno ? `deno ${deno}` : bun ? `bun ${bun}` : `node ${node}`;
}
