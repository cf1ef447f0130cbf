import { otherName } from "./checkout.ts";
import type { Figures, Row } from "./row.ts";
import type { ServerName } from "./servers.ts";

/** A row of the result: medians of all rounds. */
export interface Line extends Figures {
  server: ServerName;
  name: string;
  beside: Beside[];
  rounds: Figures[];
}

/**
 * A comparison with another row of the same server. Uses the median of per-round ratios, because noise in a round
 * affects both rows.
 */
interface Beside {
  /** The name of the other row. */
  of: string;
  /** This row's rate and CPU time per message, divided by those of the other row. */
  perSecond: number;
  cpuMicros: number;
}

export function lines(rows: readonly Row[], rounds: readonly (readonly Figures[])[]): Line[] {
  const figuresOf = (row: Row) => rounds.map((round) => round[rows.indexOf(row)] as Figures);
  return rows.map((row) => {
    const mine = figuresOf(row);
    return {
      server: row.server,
      name: row.name,
      perSecond: median(mine.map((one) => one.perSecond)),
      cpuMicros: median(mine.map((one) => one.cpuMicros)),
      beside: [...yardsticks(row, rows), ...counterparts(row, rows)].map((other) => ({
        of: other.name,
        ...ratios(mine, figuresOf(other)),
      })),
      rounds: mine,
    };
  });
}

/** Returns the medians of the per-round ratios. */
export function ratios(mine: readonly Figures[], theirs: readonly Figures[]): Figures {
  const ratio = (of: (figures: Figures) => number) =>
    median(mine.map((one, round) => of(one) / of(theirs[round] as Figures)));
  return { perSecond: ratio((one) => one.perSecond), cpuMicros: ratio((one) => one.cpuMicros) };
}

function counterparts({ server, name }: Row, rows: readonly Row[]): Row[] {
  return rows.filter((other) => other.server === server && other.name === otherName(name));
}

/**
 * Returns the baselines of a row: h2load with the same number in flight (or else awaited sends), the same row over
 * `node`, and for `fetch` and `workerd` also the same row over `socket`.
 */
function yardsticks({ server, name, inFlight, beside }: Row, rows: readonly Row[]): Row[] {
  const others = rows.filter((other) => other.server === server && other.name !== name);
  if (beside) {
    return others.filter((other) => beside.includes(other.name));
  }
  const [transport, what] = name.split(": ");
  if (!what) {
    return [];
  }
  const named = (wanted: string) => others.find((other) => other.name === wanted);
  const sameInFlight = others.find((other) => other.name.startsWith("h2load") && other.inFlight === inFlight);
  const yardstick = sameInFlight ?? named(`${transport}: each awaited`);
  const ours = [
    named(`node: ${what}`),
    transport === "fetch" || transport === "workerd" ? named(`socket: ${what}`) : undefined,
  ];
  return [yardstick, ...ours].filter((row) => row !== undefined);
}

export function print(title: string, result: readonly Line[]): void {
  console.log(`\n${title.padEnd(36)}${"msg/s".padStart(10)}${"CPU µs/msg".padStart(13)}   ratios: msg/s (CPU)`);
  for (const { name, perSecond, cpuMicros, beside } of result) {
    const figures = `${whole(perSecond).padStart(10)}${whole(cpuMicros).padStart(13)}`;
    const besides = beside.map((one) => `${one.perSecond.toFixed(2)} (${one.cpuMicros.toFixed(2)}) of "${one.of}"`);
    console.log(`${name.padEnd(36)}${figures}   ${besides.join(", ")}`.trimEnd());
  }
}

export function whole(value: number): string {
  return Math.round(value).toLocaleString("en-US");
}

export function median(values: readonly number[]): number {
  const sorted = [...values].sort((a, b) => a - b);
  const middle = sorted.length >> 1;
  const [low, high] = sorted.length % 2 === 1 ? [middle, middle] : [middle - 1, middle];
  return ((sorted[low] as number) + (sorted[high] as number)) / 2;
}
