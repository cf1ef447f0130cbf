import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import process from "node:process";
import { parseArgs } from "node:util";
import { checkInteger, checkOneOf } from "../../../src/lib/check.ts";
import { check, describe } from "./check.ts";
import { cpuMs, generate, shrink } from "./explore.ts";
import { plant, plantedBugs } from "./planted-bugs.ts";
import { Report } from "./report.ts";
import { timelineOf } from "./timeline.ts";

const usage = `Explores random scenarios. Each new kind of failure is shrunk and written to .test-results/.

usage: npm run simulate -- [OPTION]...

  --minutes N    explore for N CPU minutes (default: 1, or no limit with --count)
  --count N      stop after N scenarios
  --from N       number of the first scenario (default: random)
  --replay FILE  print the timeline of a stored scenario
  --plant NAME   check that a planted bug is found within --minutes; "all" checks each of them
  --help         print this help`;

function parseOptions() {
  try {
    const text = { type: "string" } as const;
    const { values } = parseArgs({
      options: {
        minutes: text,
        count: text,
        from: text,
        replay: text,
        plant: text,
        help: { type: "boolean", short: "h" },
      },
    });
    const from = Number(values.from ?? Math.floor(Math.random() * 1e9));
    const count = Number(values.count ?? 1e9);
    const minutes = Number(values.minutes ?? (values.count ? 1e6 : 1));
    checkInteger("--from", from, 0);
    checkInteger("--count", count, 1);
    checkInteger("--minutes", minutes, 1);
    checkOneOf("--plant", values.plant ?? "all", ["all", ...Object.keys(plantedBugs)]);
    return { values, from, count, minutes };
  } catch (error) {
    console.error(`${(error as Error).message}\n\n${usage}`);
    return process.exit(2);
  }
}

const { values, from, count, minutes } = parseOptions();
if (values.help) {
  console.log(usage);
  process.exit();
}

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
  const expected = [...expectedFailures.keys()].map((name) => `expected failure: ${name}`);
  console.log([...timelineOf(history), `trace ${trace}`, ...expected, ...describe(violations)].join("\n"));
  return violations.length === 0;
}

async function explore(): Promise<boolean> {
  const report = new Report();
  const kinds = new Set<string>();
  for (const number of numbers()) {
    const result = await check(await generate(number));
    report.add(result);
    if (result.error) {
      console.log(timelineOf(result.history).join("\n"));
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
  console.log(report.format(`in ${(cpuMs() / 60_000).toFixed(1)} CPU minutes, from scenario ${from}`));
  return kinds.size === 0;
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
    if (plantedBugs[name]?.needs?.(scenario) === false) {
      continue;
    }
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
