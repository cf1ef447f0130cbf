// Runs the error cases (rows) of test/contract/errors against brokers, and prints the results as tables.
//
// Usage: npx node scripts/error-rows.ts COMMAND
//
//   run SETUP          runs a setup's rows and writes test/contract/errors/results/SETUP.json
//   run SETUP ROW...   runs only the rows with these ID prefixes, and keeps the other results
//   table              prints the tables; fails if a row has no result
//
// SETUP is "embedded", which needs no preparation, or one of the setups in test/contract/errors/row.ts. For those,
// start and configure the brokers manually, and set these environment variables:
//
//   DANUBE_TEST_URL         comma-separated broker URLs
//   DANUBE_TEST_ADMIN       the danube-admin command, which reads its endpoint from DANUBE_ADMIN_ENDPOINT
//                           (standalone, cluster, secure, no-jwt)
//   DANUBE_TEST_CA          PEM file with the brokers' CA certificate (secure, no-jwt)
//   DANUBE_TEST_JWT_SECRET  the secret_key that signs tokens; "admin" must be a super admin (secure, no-jwt)
//   DANUBE_TEST_TOPIC, DANUBE_TEST_SUBJECT
//                           a topic and a subject created before quorum was lost (no-quorum)
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { runEmbedded } from "../test/contract/errors/embedded.ts";
import { runRow } from "../test/contract/errors/fixture.ts";
import { createRealFixture } from "../test/contract/errors/real.ts";
import { type ErrorRow, type Setup, setups } from "../test/contract/errors/row.ts";
import { errorRows } from "../test/contract/errors/rows.ts";
import { type Results, type RowResult, renderTables } from "./error-table.ts";
import { run as runCommand } from "./run.ts";

const folder = "test/contract/errors/results";

const [command, setup, ...idPrefixes] = process.argv.slice(2);
if (command === "run" && setup !== undefined && (setup === "embedded" || setup in setups)) {
  process.exit(await run(setup as Setup | "embedded", idPrefixes));
} else if (command === "table" && setup === undefined) {
  process.exitCode = printTables();
} else {
  console.error(
    `usage: error-rows.ts run ${["embedded", ...Object.keys(setups)].join("|")} [ROW...]\n       error-rows.ts table`,
  );
  process.exit(2);
}

async function run(setupName: Setup | "embedded", idPrefixes: readonly string[]): Promise<number> {
  const results: Results = {};
  const previous = idPrefixes.length > 0 ? readResults(setupName) : {};
  const fixture = setupName === "embedded" ? undefined : await createRealFixture(setupName, process.env);
  const isSelected = ({ id }: ErrorRow) =>
    idPrefixes.length === 0 || idPrefixes.some((prefix) => id.startsWith(prefix));
  for (const row of errorRows.filter(isSelected)) {
    const result = fixture
      ? await runOnRealBroker(row, (rpc, provoke) => runRow(row, rpc, fixture, provoke), setupName as Setup)
      : await runOnEmbeddedBroker(row);
    if (result) {
      results[row.id] = result;
      console.log(`${result.differs === undefined ? "as expected" : "DIFFERS"}  ${row.id}  ${result.differs ?? ""}`);
    }
  }
  mkdirSync(folder, { recursive: true });
  const file = `${folder}/${setupName}.json`;
  const stored = { ...previous, ...results };
  const ordered = errorRows.flatMap(({ id }) => (stored[id] ? [[id, stored[id]] as const] : []));
  writeFileSync(file, JSON.stringify(Object.fromEntries(ordered)));
  await runCommand("biome", ["format", "--write", file]);
  const rowResults = Object.values(results);
  const mismatchCount = rowResults.filter(({ differs }) => differs !== undefined).length;
  console.log(`ran ${rowResults.length} rows, ${mismatchCount} with unexpected results`);
  return mismatchCount > 0 || rowResults.length === 0 ? 1 : 0;
}

type RunRpc = (rpc: ErrorRow["rpcs"][number], provoke: NonNullable<ErrorRow["provoke"]>) => ReturnType<typeof runRow>;

async function runOnRealBroker(row: ErrorRow, runRpc: RunRpc, setupName: Setup): Promise<RowResult | undefined> {
  const { provoke, rpcs, setups: rowSetups = ["standalone", "cluster"] } = row;
  if (!provoke || !rowSetups.includes(setupName)) {
    return undefined;
  }
  const outcomes = [];
  for (const rpc of rpcs) {
    outcomes.push({ ...(await runRpc(rpc, provoke)), rpc });
  }
  return mergeOutcomes(outcomes);
}

async function runOnEmbeddedBroker(row: ErrorRow): Promise<RowResult> {
  const outcomes = await runEmbedded(row);
  return { how: outcomes[0]?.how ?? "by itself", ...mergeOutcomes(outcomes) };
}

function mergeOutcomes(outcomes: { words: string; result: string; differs?: string; rpc?: string }[]): RowResult {
  const mismatches = outcomes.flatMap(({ differs, rpc }) =>
    differs === undefined ? [] : [`${rpc ?? ""} ${differs}`.trim()],
  );
  return {
    words: [...new Set(outcomes.map(({ words }) => words))],
    results: [...new Set(outcomes.map(({ result }) => result))],
    ...(mismatches.length > 0 && { differs: [...new Set(mismatches)].join("; ") }),
  };
}

function readResults(name: string): Results {
  return JSON.parse(readFileSync(`${folder}/${name}.json`, "utf8")) as Results;
}

function printTables(): number {
  const resultsBySetup = Object.fromEntries(Object.keys(setups).map((name) => [name, readResults(name)]));
  console.log(renderTables(errorRows, resultsBySetup as Record<Setup, Results>, readResults("embedded")));
  return 0;
}
