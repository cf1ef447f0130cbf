// Selects vitest projects by suite, runtime and so on, and runs them. Other arguments go to vitest.
//
//   npm test                                            the quick suites
//   npm run contract -- --runtime node --generation 0.4
//   npm run faults -- recovery -t "moved topic"         by file name and by test title
import process from "node:process";
import { parseArgs } from "node:util";
import { parseCLI, startVitest } from "vitest/node";
import { configFor } from "../test/support/runner/config.ts";
import { type Selection, selectors, selectRuns } from "../test/support/runner/select.ts";

/** Separates our options from those for vitest. */
function parse(args: string[]): { selection: Selection; vitestArgs: string[] } {
  const options = Object.fromEntries(selectors.map((name) => [name, { type: "string", multiple: true }] as const));
  const { values, tokens } = parseArgs({ args, options, strict: false, tokens: true });
  const selectorIndexes = tokens.flatMap((token) => {
    if (token.kind !== "option" || !Object.hasOwn(options, token.name)) {
      return [];
    }
    return token.inlineValue ? [token.index] : [token.index, token.index + 1];
  });
  return { selection: values as Selection, vitestArgs: args.filter((_, index) => !selectorIndexes.includes(index)) };
}

const [suite = "quick", ...args] = process.argv.slice(2);
const { selection, vitestArgs } = parse(args);
const runs = selectRuns(suite, selection);
if (runs.length === 0) {
  console.error(
    `no tests match "${[suite, ...args].join(" ")}"; test/support/runner/suites.ts lists the suites and options`,
  );
  process.exit(2);
}
const { filter, options } = parseCLI(["vitest", "run", ...vitestArgs]);
const vitest = await startVitest(filter, { ...options, config: false }, configFor(runs, options.coverage?.enabled));
await vitest.close();
process.exit();
