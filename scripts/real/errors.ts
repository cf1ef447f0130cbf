import { type Fixture, runRow } from "../../test/contract/errors/fixture.ts";
import { type RealCase, readRecords, realCases, writeRecords } from "../../test/contract/errors/records.ts";
import type { Setup } from "../../test/contract/errors/row.ts";
import { errorRows } from "../../test/contract/errors/rows.ts";
import type { Counts } from "./contract.ts";
import type { Launch } from "./launcher.ts";
import { createFixture, launchOptions } from "./setups.ts";

/** The cases mostly wait, and each has its own topics and subjects. */
const concurrency = 8;

/** Returns the cases of the rows whose IDs have one of the prefixes, or of all rows if there is no prefix. */
export function selectCases(setup: Setup, prefixes: readonly string[]): RealCase[] {
  const rows = errorRows.filter(({ id }) => prefixes.length === 0 || prefixes.some((prefix) => id.startsWith(prefix)));
  return realCases(rows, setup);
}

/** Runs the cases on new brokers, and updates their records. A case that fails loses its record, so CI fails too. */
export async function runErrorCases(launch: Launch, setup: Setup, cases: readonly RealCase[]): Promise<Counts> {
  await using brokers = await launch({ name: `errors-${setup}`, ...launchOptions[setup] });
  const fixture = await createFixture(setup, brokers);
  const responses = new Map<string, string | undefined>(Object.entries(readRecords(setup)));
  const remaining = cases.values();
  await Promise.all(
    Array.from({ length: concurrency }, async () => {
      for (const realCase of remaining) {
        responses.set(realCase.key, await runCase(realCase, fixture));
      }
    }),
  );
  const recorded = realCases(errorRows, setup).flatMap(({ key }) => {
    const response = responses.get(key);
    return response === undefined ? [] : [[key, response] as const];
  });
  writeRecords(setup, Object.fromEntries(recorded));
  const failed = cases.filter(({ key }) => responses.get(key) === undefined).length;
  return { passed: cases.length - failed, failed };
}

/** Resolves with the broker's response, or with `undefined` if the case fails. */
async function runCase({ key, row, rpc, provoke }: RealCase, fixture: Fixture): Promise<string | undefined> {
  const { response, differs } = await runRow(row, rpc, fixture, provoke).catch((error: unknown) => ({
    response: undefined,
    differs: `the preparation failed: ${String(error)}`,
  }));
  if (differs === undefined) {
    return response;
  }
  console.log(`FAIL ${key}\n     ${differs}`);
  return undefined;
}
