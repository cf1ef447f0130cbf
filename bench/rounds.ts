import { availableParallelism } from "node:os";
import process from "node:process";
import type { Figures } from "./row.ts";

/** How long is measured. */
export interface Setting {
  rounds: number;
  /** Of each row in each round. */
  seconds: number;
}

/** A row, whatever it measures. */
interface Runs<F> {
  run(seconds: number): Promise<F>;
}

/** Runs the rows one after the other, again and again. Gives what they came to, by rounds. */
export async function inTurn<F = Figures>(
  rows: readonly Runs<F>[],
  rounds: number,
  seconds: number,
  onRound: (figures: F[]) => void = () => {},
): Promise<F[][]> {
  if (rows.length === 0) {
    console.error("there are no such rows");
  }
  // Once for nothing: what is compiled on the way.
  await oneRound(rows, Math.min(0.5, seconds));
  const figures: F[][] = [];
  for (let round = 0; round < rounds; round++) {
    // In both directions, so that no row always pays for the garbage of the same neighbour.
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

/** What a result is worth little without. */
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
