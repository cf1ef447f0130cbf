import { readFileSync, writeFileSync } from "node:fs";
import { type ErrorRow, type Provoke, type Rpc, type Setup, setupsOf } from "./row.ts";

/** What a real broker responded: the status name and the anonymized message, by {@link recordKey}. */
export type Records = Record<string, string>;

/** One call of a row that a real broker can be made to reject. */
export interface RealCase {
  key: string;
  row: ErrorRow;
  rpc: Rpc;
  provoke: Provoke;
}

export function recordKey({ id }: ErrorRow, rpc: Rpc): string {
  return `${id} ${rpc}`;
}

/** Returns the cases that must have a record in `setup`. */
export function realCases(rows: readonly ErrorRow[], setup: Setup): RealCase[] {
  return rows.flatMap((row) => {
    const { provoke, rpcs } = row;
    return provoke && setupsOf(row).includes(setup)
      ? rpcs.map((rpc) => ({ key: recordKey(row, rpc), row, rpc, provoke }))
      : [];
  });
}

function fileOf(setup: Setup): string {
  return `test/contract/errors/results/${setup}.json`;
}

export function readRecords(setup: Setup): Records {
  return JSON.parse(readFileSync(fileOf(setup), "utf8")) as Records;
}

export function writeRecords(setup: Setup, records: Records): void {
  writeFileSync(fileOf(setup), `${JSON.stringify(records, null, 2)}\n`);
}
