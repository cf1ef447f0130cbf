// Explores random scenarios. Each new kind of failure is shrunk and written to .test-results/.
//
//   npm run simulate -- --minutes 10              explore for ten CPU minutes, from a random scenario number
//   npm run simulate -- --from 1 --count 100      run the scenarios numbered 1 to 100
//   npm run simulate -- --replay FILE             print the timeline of a stored scenario
//   npm run simulate -- --plant all --minutes 5   check that each planted bug is found within five CPU minutes
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import process from "node:process";
import { parseArgs } from "node:util";
import { checkInteger } from "../../../src/lib/check.ts";
import { check, describe } from "./check.ts";
import { exceptions } from "./exceptions.ts";
import { cpuMs, generate, shrink } from "./explore.ts";
import { plant, plantedBugs } from "./planted-bugs.ts";
import { timelineOf } from "./timeline.ts";

const { values } = parseArgs({
  options: {
    minutes: { type: "string" },
    count: { type: "string" },
    from: { type: "string", default: String(Math.floor(Math.random() * 1e9)) },
    replay: { type: "string" },
    plant: { type: "string" },
  },
});
const from = Number(values.from);
const count = Number(values.count ?? 1e9);
const minutes = Number(values.minutes ?? (values.count ? 1e6 : 1));
checkInteger("--from", from, 0);
checkInteger("--count", count, 1);
checkInteger("--minutes", minutes, 1);

if (!values.replay) {
  // Stack traces take a tenth of the time. A replay shows them.
  Error.stackTraceLimit = 0;
}

/** Yields scenario numbers until the count or the CPU time is used up. */
function* numbers(): Iterable<number> {
  const deadline = cpuMs() + 60_000 * minutes;
  for (let number = from; number < from + count && cpuMs() < deadline; number++) {
    yield number;
  }
}

async function replay(file: string): Promise<boolean> {
  const { history, trace, violations, expectedFailures } = await check(JSON.parse(readFileSync(file, "utf8")));
  const expected = [...expectedFailures].map((name) => `expected failure: ${name}`);
  console.log(
    [...(history ? timelineOf(history) : []), `trace ${trace}`, ...expected, ...describe(violations)].join("\n"),
  );
  return violations.length === 0;
}

async function explore(): Promise<boolean> {
  const tallies = { exception: new Map<string, number>(), "expected failure": new Map<string, number>() };
  const add = (tally: Map<string, number>, name: string) => tally.set(name, (tally.get(name) ?? 0) + 1);
  const kinds = new Set<string>();
  const totals = { passed: 0, failed: 0, simulatedMs: 0 };
  for (const number of numbers()) {
    const result = await check(await generate(number));
    totals[result.violations.length === 0 ? "passed" : "failed"]++;
    totals.simulatedMs += result.history?.endedAt ?? 0;
    for (const name of result.exceptions) {
      add(tallies.exception, `${name} (docs/${exceptions[name]})`);
    }
    for (const name of result.expectedFailures) {
      add(tallies["expected failure"], name);
    }
    const kind = result.violations[0]?.kind;
    if (kind !== undefined) {
      console.log(`scenario ${number}:\n  ${describe(result.violations).join("\n  ")}`);
    }
    if (kind !== undefined && !kinds.has(kind)) {
      kinds.add(kind);
      await saveShrunk(number, kind);
    }
  }
  for (const [title, tally] of Object.entries(tallies)) {
    for (const [name, scenarios] of [...tally].sort(([, a], [, b]) => b - a)) {
      console.log(`${String(scenarios).padStart(6)} with ${title}: ${name}`);
    }
  }
  const hours = (totals.simulatedMs / 3_600_000).toFixed(1);
  console.log(`simulated ${hours} hours in ${(cpuMs() / 60_000).toFixed(1)} CPU minutes, from scenario ${from}`);
  console.log(`${totals.passed} passed, ${totals.failed} failed`);
  return totals.failed === 0;
}

async function saveShrunk(number: number, kind: string): Promise<void> {
  const scenario = await shrink(number, ({ violations }) => violations.some((violation) => violation.kind === kind));
  const file = `.test-results/scenario-${number}.json`;
  mkdirSync(".test-results", { recursive: true });
  writeFileSync(file, `${JSON.stringify(scenario, undefined, 2)}\n`);
  console.log(`  shrunk to ${file}`);
}

async function findPlanted(name: string): Promise<boolean> {
  const programs = await plant(name);
  const startedAt = cpuMs();
  for (const number of numbers()) {
    const scenario = await generate(number);
    const { violations } = await check(scenario, programs);
    // A violation that also occurs without the planted bug proves nothing.
    if (violations.length > 0 && (await check(scenario)).violations.length === 0) {
      const seconds = Math.round((cpuMs() - startedAt) / 1_000);
      console.log(`found ${name} after ${seconds} CPU seconds, in scenario ${number}: ${violations[0]?.kind}`);
      return true;
    }
  }
  console.log(`MISSED ${name}`);
  return false;
}

async function findAllPlanted(names: string[]): Promise<boolean> {
  let allFound = true;
  for (const name of names) {
    allFound = (await findPlanted(name)) && allFound;
  }
  return allFound;
}

const planted = values.plant === "all" ? Object.keys(plantedBugs) : values.plant && [values.plant];
const isOk = await (values.replay ? replay(values.replay) : planted ? findAllPlanted(planted) : explore());
process.exitCode = isOk ? 0 : 1;
