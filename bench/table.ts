import { otherCheckoutName } from "./checkout.ts";
import type { Measurement, Row } from "./row.ts";
import type { ServerName } from "./servers.ts";

/** A row of the result: the median rate and the mean CPU time. A median would leave out rare garbage collections. */
export interface Line extends Measurement {
  server: ServerName;
  name: string;
  beside: Comparison[];
  rounds: Measurement[];
}

/** A comparison with another row of the same server. */
interface Comparison {
  /** The name of the other row. */
  of: string;
  /** This row's rate and CPU time per message, divided by those of the other row. */
  perSecond: number;
  cpuMicros: number;
}

export function summarizeRows(rows: readonly Row[], rounds: readonly (readonly Measurement[])[]): Line[] {
  const samplesOf = (row: Row) => rounds.map((round) => round[rows.indexOf(row)] as Measurement);
  return rows.map((row) => {
    const samples = samplesOf(row);
    return {
      server: row.server,
      name: row.name,
      perSecond: median(samples.map((sample) => sample.perSecond)),
      cpuMicros: meanCpuMicros(samples),
      beside: [...findBaselines(row, rows), ...findCounterparts(row, rows)].map((other) => ({
        of: other.name,
        ...ratiosOf(samples, samplesOf(other)),
      })),
      rounds: samples,
    };
  });
}

/** Compares the mean CPU times, and the rates round by round, because noise in a round affects both rows. */
export function ratiosOf(samples: readonly Measurement[], baselineSamples: readonly Measurement[]): Measurement {
  const rates = samples.map(({ perSecond }, round) => perSecond / (baselineSamples[round] as Measurement).perSecond);
  return { perSecond: median(rates), cpuMicros: meanCpuMicros(samples) / meanCpuMicros(baselineSamples) };
}

export function meanCpuMicros(samples: readonly Measurement[]): number {
  return mean(samples.map(({ cpuMicros }) => cpuMicros));
}

function findCounterparts({ server, name }: Row, rows: readonly Row[]): Row[] {
  return rows.filter((other) => other.server === server && other.name === otherCheckoutName(name));
}

/**
 * Returns the baselines of a row: h2load (or else awaited sends) and the stubs with the same number in flight, the same
 * row over `node`, and for `fetch`, `workerd` and `interceptor` also the same row over `socket`.
 */
function findBaselines({ server, name, inFlight, baselines }: Row, rows: readonly Row[]): Row[] {
  const others = rows.filter((other) => other.server === server && other.name !== name);
  if (baselines) {
    return others.filter((other) => baselines.includes(other.name));
  }
  const [transport = "", pattern] = name.split(": ");
  if (!pattern) {
    return [];
  }
  const findRow = (rowName: string) => others.find((other) => other.name === rowName);
  const sameInFlight = others.find((other) => other.name.startsWith("h2load") && other.inFlight === inFlight);
  const baseline = sameInFlight ?? findRow(`${transport}: each awaited`);
  const transportRows = [
    findRow(`node: ${pattern}`),
    ["fetch", "workerd", "interceptor"].includes(transport) ? findRow(`socket: ${pattern}`) : undefined,
  ];
  const stubs = ["connect-node", "grpc-js"].map((stub) => findRow(`${stub}, ${inFlight} in flight`));
  return [baseline, ...stubs, ...transportRows].filter((row) => row !== undefined);
}

export function print(title: string, result: readonly Line[]): void {
  console.log(`\n${title.padEnd(40)}${"msg/s".padStart(10)}${"CPU µs/msg".padStart(13)}   ratios: msg/s (CPU)`);
  for (const { name, perSecond, cpuMicros, beside } of result) {
    const columns = `${formatInteger(perSecond).padStart(10)}${cpuMicros.toFixed(1).padStart(13)}`;
    const comparisons = beside.map(
      (entry) => `${entry.perSecond.toFixed(2)} (${entry.cpuMicros.toFixed(2)}) of "${entry.of}"`,
    );
    console.log(`${name.padEnd(40)}${columns}   ${comparisons.join(", ")}`.trimEnd());
  }
}

export function formatInteger(value: number): string {
  return Math.round(value).toLocaleString("en-US");
}

export function mean(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}

export function median(values: readonly number[]): number {
  const sorted = [...values].sort((a, b) => a - b);
  const middle = sorted.length >> 1;
  const [low, high] = sorted.length % 2 === 1 ? [middle, middle] : [middle - 1, middle];
  return ((sorted[low] as number) + (sorted[high] as number)) / 2;
}
