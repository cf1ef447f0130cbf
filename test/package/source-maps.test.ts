// Runs a failing simulation in a vitest of its own.

import { mkdirSync, mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import process from "node:process";
import { expect, test } from "vitest";
import { run } from "../../scripts/run.ts";

const source = "src/cluster/names/topic-name.ts";
const lineOf = (text: string) =>
  readFileSync(source, "utf8")
    .split("\n")
    .findIndex((line) => line.includes(text)) + 1;

const failingTest = `
  import { toSourceStack } from "../../test/simulation/harness/compile-bundle.ts";
  import { scenario } from "../../test/simulation/harness/scenario.ts";
  scenario("fails", async (sim) => {
    await sim.startCluster();
    const error = await sim.spawn().connect().createProducer({ topic: "new orders" }).catch((error) => error);
    throw Object.assign(error, { message: "as text: " + JSON.stringify(toSourceStack(error.stack)) });
  });`;
const configOf = (file: string) => `
  import { configFor } from "../../test/support/runner/config.ts";
  import { selectRuns } from "../../test/support/runner/select.ts";
  export default configFor([{ ...selectRuns("simulation")[0], include: [${JSON.stringify(file)}] }], true);`;

test("the stack trace and the coverage of a simulation refer to the lines of the sources", async () => {
  mkdirSync(".test-results", { recursive: true });
  using folder = mkdtempDisposableSync(".test-results/source-maps-");
  const inFolder = (name: string) => join(folder.path, name);
  writeFileSync(inFolder("failing.test.js"), failingTest);
  writeFileSync(inFolder("vitest.config.js"), configOf(inFolder("failing.test.js")));
  const coverage = ["enabled", "reportOnFailure", "reporter=json", `reportsDirectory=${inFolder("coverage")}`];
  const args = ["run", "--config", inFolder("vitest.config.js"), ...coverage.map((flag) => `--coverage.${flag}`)];
  const { output } = await run(process.execPath, ["node_modules/vitest/vitest.mjs", ...args], {
    env: { NO_COLOR: "1" },
  });

  const position = `${source}:${lineOf("throw withDetails")}:`;
  expect(output).toContain(`❯ parseTopicOrPartition ${position}`);
  expect(output).toContain(`at parseTopicOrPartition (${position}`);

  const files = JSON.parse(readFileSync(inFolder("coverage/coverage-final.json"), "utf8"));
  const { s: counts, statementMap } = files[resolve(source)];
  const countAt = (text: string) =>
    counts[Object.keys(counts).find((id) => statementMap[id].start.line === lineOf(text)) as string];
  const lines = ["throw withDetails", "const problem =", "return segments.every", "return match ?"];
  expect(lines.map(countAt)).toEqual([1, 1, 1, 0]);
  expect(Object.keys(files).filter((file) => !file.startsWith(resolve("src")))).toEqual([]);
});
