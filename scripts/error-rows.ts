// Runs the error cases (rows) of test/errors against brokers, and prints the results as tables.
//
//   npm run error-rows -- run SETUP          runs a setup's rows and writes test/errors/results/SETUP.json
//   npm run error-rows -- run SETUP ROW...   runs only the rows with these ID prefixes, and keeps the other results
//   npm run error-rows -- table              prints the tables; fails if a row has no result
//
// SETUP is "embedded", which needs no preparation, or one of the setups in test/errors/row.ts. For those, start and
// configure the brokers manually, and set these environment variables:
//
//   DANUBE_TEST_URL         comma-separated broker URLs
//   DANUBE_TEST_ADMIN       the danube-admin command, which reads its endpoint from DANUBE_ADMIN_ENDPOINT
//                           (standalone, cluster, secure, no-jwt)
//   DANUBE_TEST_CA          PEM file with the brokers' CA certificate (secure, no-jwt)
//   DANUBE_TEST_JWT_SECRET  the secret_key that signs tokens; "admin" must be a super admin (secure, no-jwt)
//   DANUBE_TEST_TOPIC, DANUBE_TEST_SUBJECT
//                           a topic and a subject created before quorum was lost (no-quorum)
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { runEmbedded } from "../test/errors/embedded.ts";
import { runRow } from "../test/errors/fixture.ts";
import { realWorld } from "../test/errors/real.ts";
import { type ErrorRow, type Setup, setups } from "../test/errors/row.ts";
import { errorRows } from "../test/errors/rows.ts";
import { markdownTables, type Results, type RowResult } from "./error-table.ts";
import { run as runCommand } from "./run.ts";

const folder = "test/errors/results";

const [command, setup, ...only] = process.argv.slice(2);
if (command === "run" && setup !== undefined && (setup === "embedded" || setup in setups)) {
  process.exit(await run(setup as Setup | "embedded", only));
} else if (command === "table" && setup === undefined) {
  process.exitCode = table();
} else {
  console.error(
    `usage: error-rows.ts run ${["embedded", ...Object.keys(setups)].join("|")} [ROW...]\n       error-rows.ts table`,
  );
  process.exit(2);
}

async function run(what: Setup | "embedded", only: readonly string[]): Promise<number> {
  const results: Results = {};
  const kept = only.length > 0 ? read(what) : {};
  const world = what === "embedded" ? undefined : await realWorld(what, process.env);
  const wanted = ({ id }: ErrorRow) => only.length === 0 || only.some((beginning) => id.startsWith(beginning));
  for (const row of errorRows.filter(wanted)) {
    const result = world
      ? await real(row, (rpc, provoke) => runRow(row, rpc, world, provoke), what as Setup)
      : await embedded(row);
    if (result) {
      results[row.id] = result;
      console.log(`${result.differs === undefined ? "as expected" : "DIFFERS"}  ${row.id}  ${result.differs ?? ""}`);
    }
  }
  mkdirSync(folder, { recursive: true });
  const file = `${folder}/${what}.json`;
  const stored = { ...kept, ...results };
  const ordered = errorRows.flatMap(({ id }) => (stored[id] ? [[id, stored[id]] as const] : []));
  writeFileSync(file, JSON.stringify(Object.fromEntries(ordered)));
  await runCommand("biome", ["format", "--write", file]);
  const all = Object.values(results);
  const different = all.filter(({ differs }) => differs !== undefined).length;
  console.log(`ran ${all.length} rows, ${different} with unexpected results`);
  return different > 0 || all.length === 0 ? 1 : 0;
}

type RunOne = (rpc: ErrorRow["rpcs"][number], provoke: NonNullable<ErrorRow["provoke"]>) => ReturnType<typeof runRow>;

async function real(row: ErrorRow, one: RunOne, what: Setup): Promise<RowResult | undefined> {
  const { provoke, rpcs, setups: wanted = ["standalone", "cluster"] } = row;
  if (!provoke || !wanted.includes(what)) {
    return undefined;
  }
  const outcomes = [];
  for (const rpc of rpcs) {
    outcomes.push({ ...(await one(rpc, provoke)), rpc });
  }
  return merged(outcomes);
}

async function embedded(row: ErrorRow): Promise<RowResult> {
  const outcomes = await runEmbedded(row);
  return { how: outcomes[0]?.how ?? "by itself", ...merged(outcomes) };
}

function merged(outcomes: { words: string; result: string; differs?: string; rpc?: string }[]): RowResult {
  const different = outcomes.flatMap(({ differs, rpc }) =>
    differs === undefined ? [] : [`${rpc ?? ""} ${differs}`.trim()],
  );
  return {
    words: [...new Set(outcomes.map(({ words }) => words))],
    results: [...new Set(outcomes.map(({ result }) => result))],
    ...(different.length > 0 && { differs: [...new Set(different)].join("; ") }),
  };
}

function read(name: string): Results {
  return JSON.parse(readFileSync(`${folder}/${name}.json`, "utf8")) as Results;
}

function table(): number {
  const found = Object.fromEntries(Object.keys(setups).map((name) => [name, read(name)]));
  console.log(markdownTables(errorRows, found as Record<Setup, Results>, read("embedded")));
  return 0;
}
