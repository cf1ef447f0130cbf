import { availableParallelism } from "node:os";
import process from "node:process";
import type { Figures } from "./row.ts";

/** The duration of a benchmark. */
export interface Setting {
  rounds: number;
  /** Duration of each row in each round. */
  seconds: number;
}

/** A row with any type of result. */
interface Runs<F> {
  run(seconds: number): Promise<F>;
}

/** Runs the rows sequentially in each round. Returns the results, grouped by round. */
export async function inTurn<F = Figures>(
  rows: readonly Runs<F>[],
  rounds: number,
  seconds: number,
  onRound: (figures: F[]) => void = () => {},
): Promise<F[][]> {
  if (rows.length === 0) {
    console.error("no rows match the filter");
  }
  // Warm up the JIT compiler.
  await oneRound(rows, Math.min(0.5, seconds));
  const figures: F[][] = [];
  for (let round = 0; round < rounds; round++) {
    // Alternate the direction, so that no row always pays for the garbage of the same neighbor.
    const one =
      round % 2 === 0 ? await oneRound(rows, seconds) : (await oneRound(rows.toReversed(), seconds)).toReversed();
    figures.push(one);
    onRound(one);
  }
  return figures;
}

async function oneRound<F>(rows: readonly Runs<F>[], seconds: number): Promise<F[]> {
  const figures: F[] = [];
  for (const row of rows) {
    figures.push(await row.run(seconds));
  }
  return figures;
}

/** Returns the context that is needed to interpret a result. */
export function setting({ rounds, seconds }: Setting): Setting & { runtime: string; cores: number } {
  return { runtime: runtime(), cores: availableParallelism(), rounds, seconds };
}

export function settingLine(told: Record<string, string | number>): string {
  return Object.entries(told)
    .map(([name, value]) => `${name}: ${value}`)
    .join(", ");
}

function runtime(): string {
  const { deno, bun, node } = process.versions as Record<string, string | undefined>;
  return deno ? `deno ${deno}` : bun ? `bun ${bun}` : `node ${node}`;
}
