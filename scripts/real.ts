// Starts real brokers on loopback, and runs the contract and error suites on them. See docs/contributing/testing.md.
import { accessSync, constants, statSync } from "node:fs";
import { resolve } from "node:path";
import process from "node:process";
import { parseArgs } from "node:util";
import { setups } from "../test/contract/errors/row.ts";
import build from "../test/support/runner/build.ts";
import { type Counts, contractSetups, runContract } from "./real/contract.ts";
import { createLauncher } from "./real/launcher.ts";

const suites = ["contract", "errors"];

const usage = `usage: DANUBE=path/to/danube npm run real -- [${suites.join("|")}] [OPTION...]

  --setup NAME     only this setup: ${setups.join(", ")}
  --row PREFIX     errors: only the rows whose IDs start with this
  -t PATTERN       contract: only the cases whose titles match
  --runtime NAME   contract: node (default), deno or bun
  --port N         the first port to use

--setup, --row and --runtime can be repeated.`;

function exitWithUsage(problem: string): never {
  console.error(`${problem}\n\n${usage}`);
  process.exit(2);
}

function parse() {
  try {
    return parseArgs({
      allowPositionals: true,
      options: {
        setup: { type: "string", multiple: true, default: [...setups] },
        row: { type: "string", multiple: true, default: [] },
        title: { type: "string", short: "t" },
        runtime: { type: "string", multiple: true, default: ["node"] },
        port: { type: "string" },
      },
    });
  } catch (error) {
    exitWithUsage((error as Error).message);
  }
}

function findBinary(): string {
  const name = process.env["DANUBE"];
  if (!name) {
    exitWithUsage("DANUBE is not set; set it to the path of the `danube` binary of Danube 0.23");
  }
  // npm runs scripts in the project's root.
  const path = resolve(process.env["INIT_CWD"] ?? ".", name);
  if (!statSync(path, { throwIfNoEntry: false })?.isFile()) {
    exitWithUsage(`DANUBE is not a file: ${path}; set it to the path of the \`danube\` binary of Danube 0.23`);
  }
  accessSync(path, constants.X_OK);
  return path;
}

const { values, positionals } = parse();
const unknown =
  positionals.find((name) => !suites.includes(name)) ??
  values.setup.find((name) => !setups.some((setup) => setup === name));
if (unknown !== undefined) {
  exitWithUsage(`unknown suite or setup: ${unknown}`);
}
const firstPort = values.port === undefined ? undefined : Number(values.port);
// The system assigns ports from 32,768 on to outgoing connections, which could take a broker's port before it listens.
if (firstPort !== undefined && !(Number.isInteger(firstPort) && firstPort >= 1_024 && firstPort <= 32_000)) {
  exitWithUsage(`--port must be from 1024 to 32000, received ${values.port}`);
}
const launch = createLauncher(findBinary(), firstPort);
const isSelected = (suite: string) => positionals.length === 0 || positionals.includes(suite);
const selectedSetups = setups.filter((setup) => values.setup.includes(setup));

// Exiting ends the brokers.
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) {
  process.on(signal, () => process.exit(1));
}

const total: Counts = { passed: 0, failed: 0 };

async function runPart(title: string, run: () => Promise<Counts>): Promise<void> {
  console.log(`== ${title}`);
  const { passed, failed } = await run().catch((error: unknown) => {
    console.error(error);
    return { passed: 0, failed: 1 };
  });
  console.log(`${failed === 0 ? "ok  " : "FAIL"} ${title} (${passed} of ${passed + failed})`);
  total.passed += passed;
  total.failed += failed;
}

await build();
if (isSelected("contract")) {
  const filter = values.title === undefined ? [] : ["-t", values.title];
  for (const setup of selectedSetups.filter((name): name is keyof typeof contractSetups => name in contractSetups)) {
    for (const runtime of values.runtime) {
      await runPart(`contract: ${setup}, ${runtime}`, () =>
        runContract(launch, setup, ["--runtime", runtime, ...filter]),
      );
    }
  }
}
if (isSelected("errors")) {
  // The rows import the built package.
  const { runErrorCases, selectCases } = await import("./real/errors.ts");
  for (const setup of selectedSetups) {
    const cases = selectCases(setup, values.row);
    if (cases.length > 0) {
      await runPart(`errors: ${setup}`, () => runErrorCases(launch, setup, cases));
    }
  }
}
console.log(`${total.passed} passed, ${total.failed} failed`);
process.exit(total.failed === 0 && total.passed > 0 ? 0 : 1);
