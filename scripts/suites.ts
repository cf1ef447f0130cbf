import { availableParallelism } from "node:os";
import { parseArgs } from "node:util";
import { generations } from "../src/testing/generations.ts";
import { transportNames } from "../src/transport/select-transport.ts";
import type { Asked, Choices, Part } from "./asked.ts";
import { forgetCells } from "./cells.ts";
import { checkSuites } from "./checks.ts";
import { inLanes } from "./lanes.ts";
import { conclude, type Result, suite } from "./report.ts";
import { run } from "./run.ts";
import { tableSuite } from "./runtime-table.ts";
import { browserParts } from "./suites/browser.ts";
import { conformanceParts } from "./suites/conformance.ts";
import { contractParts } from "./suites/contract.ts";
import { contractEdgeParts, hostNames } from "./suites/contract-edge.ts";
import { docsSuites } from "./suites/doctest.ts";
import { exampleParts } from "./suites/examples.ts";
import { errorParts, faultParts } from "./suites/faults.ts";
import { interopParts } from "./suites/interop.ts";
import { packageSuites } from "./suites/package.ts";
import { runtimeParts } from "./suites/runtimes.ts";
import { soakParts } from "./suites/soak.ts";
import { runtimes, runVitest } from "./vitest.ts";

interface Suite {
  parts(asked: Asked): Part[];
  takes?: readonly (keyof Choices | "words")[];
}

interface Step {
  /** How many parts run at once. */
  lanes: number;
  suites: Record<string, Suite>;
}

/** Suites that wait as much as they work: two at a time do not disturb each other on two cores. */
const usual = 2;
/** Those that mostly wait: a run of the contract works for 10 s of its 40. */
const waiting = 6;

/** All suites. Those of a step run beside each other, and the steps one after the other. */
const steps: readonly Step[] = [
  { lanes: 1, suites: { unit: { parts: unitParts, takes: ["words"] } } },
  { lanes: 1, suites: { checks: { parts: ({ words }) => [() => checkSuites(words)], takes: ["words"] } } },
  {
    lanes: usual,
    suites: {
      // The longest first, so that both lanes end together.
      workers: { parts: workerParts, takes: ["words"] },
      package: { parts: () => [packageSuites] },
      runtimes: { parts: runtimeParts, takes: ["runtime"] },
      examples: { parts: exampleParts, takes: ["runtime"] },
      doctest: { parts: () => [docsSuites] },
    },
  },
  { lanes: waiting, suites: { contract: { parts: contractParts, takes: ["runtime", "generation"] } } },
  {
    lanes: 3,
    suites: {
      browser: { parts: browserParts },
      "contract-edge": { parts: contractEdgeParts, takes: ["host"] },
      interop: { parts: interopParts, takes: ["runtime", "words"] },
    },
  },
  { lanes: 1, suites: { conformance: { parts: conformanceParts, takes: ["runtime", "transport"] } } },
  {
    lanes: waiting,
    suites: {
      faults: { parts: faultParts, takes: ["runtime", "words"] },
      errors: { parts: errorParts, takes: ["runtime", "words"] },
    },
  },
  { lanes: usual, suites: { soak: { parts: soakParts, takes: ["runtime"] } } },
];

const choices: { readonly [option in keyof Choices]: readonly string[] } = {
  runtime: runtimes,
  generation: generations,
  transport: transportNames,
  host: hostNames,
};

/** Nothing runs beside them, and they work for a third of the time: by itself vitest would leave most of it idle. */
function unitParts({ words }: Asked): Part[] {
  const env = { VITEST_MAX_WORKERS: String(3 * availableParallelism()) };
  return [async () => [await suite("unit tests", () => runVitest("node", "unit", { env, words }))]];
}

/** Workers that publish, in workerd, which is Cloudflare's own. Node runs the tests and the brokers. */
function workerParts({ words }: Asked): Part[] {
  return [async () => [await suite("Workers in workerd", () => runVitest("node", "workers", { words }))]];
}

/** Runs everything, and gives the exit code. */
export async function runAll(): Promise<number> {
  forgetCells();
  return withBuild(async () => {
    const results: Result[] = [];
    for (const { lanes, suites } of steps) {
      const parts = Object.values(suites).flatMap((suite) => suite.parts({ words: [] }));
      results.push(...(await inLanes(parts, (part) => part(), lanes)).flat());
    }
    return [...results, await tableSuite(results)];
  });
}

/** Runs one suite as the command line has it, and gives the exit code. */
export async function runOne(name: string, args: string[]): Promise<number> {
  const step = steps.find(({ suites }) => Object.hasOwn(suites, name));
  const chosen = step?.suites[name];
  if (!step || !chosen) {
    console.error(
      `there is no suite ${name}; there are ${steps.flatMap(({ suites }) => Object.keys(suites)).join(", ")}`,
    );
    return 2;
  }
  const asked = readArguments(chosen, args);
  if (typeof asked === "string") {
    console.error(`${name}: ${asked}`);
    return 2;
  }
  return withBuild(async () => (await inLanes(chosen.parts(asked), (part) => part(), step.lanes)).flat());
}

/** What the arguments ask for, or what is wrong with them. */
function readArguments({ takes = [] }: Suite, args: string[]): Asked | string {
  const names = takes.filter((name) => name !== "words");
  try {
    const { values, positionals } = parseArgs({
      args,
      options: Object.fromEntries(names.map((name) => [name, { type: "string", multiple: true }] as const)),
      allowPositionals: takes.includes("words"),
    });
    for (const name of names) {
      const unknown = values[name]?.find((value) => !choices[name].includes(value));
      if (unknown !== undefined) {
        return `there is no ${name} ${unknown}; there are ${choices[name].join(", ")}`;
      }
    }
    return { ...values, words: positionals } as Asked;
  } catch (error) {
    return (error as Error).message;
  }
}

/** Builds dist/ first, which everything on Node and Bun runs. */
async function withBuild(work: () => Promise<Result[]>): Promise<number> {
  const built = await suite("build", async () => {
    const { code, output } = await run("node", ["scripts/build.js"]);
    return code === 0 ? { passed: 1, failed: 0, output } : { passed: 0, failed: 1, output };
  });
  return conclude(built.failed === 0 ? await work() : [built]);
}
