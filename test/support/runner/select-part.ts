import { readFileSync } from "node:fs";
import { beforeAll, inject, type RunnerTask, type RunnerTestCase } from "vitest";
import { mayHaveTags } from "./tagged-files.ts";

// Divides the tests of a file between two runs. Both apply the same rule, so each test belongs to exactly one.

function testsOf(task: RunnerTask): RunnerTestCase[] {
  return task.type === "test" ? [task] : task.tasks.flatMap(testsOf);
}

function isQuick(test: RunnerTestCase, tests: readonly RunnerTestCase[]): boolean {
  // The rows of a table share their line, whether `each`, `describe.each` or a loop defines them.
  const isFirstRow = () => test === tests.find(({ location }) => location?.line === test.location?.line);
  return !test.tags?.includes("slow") && (!test.tags?.includes("sampled") || isFirstRow());
}

// biome-ignore lint/correctness/noEmptyPattern: Vitest reads a hook's fixtures from this pattern.
beforeAll(({}, file) => {
  const tests = testsOf(file);
  const { name, filepath } = file.file;
  if (
    name.startsWith("test/unit/") &&
    tests.some(({ tags }) => tags?.length) &&
    !mayHaveTags(readFileSync(filepath, "utf8"))
  ) {
    throw new Error("the extended suite would not load this file's tagged tests; see tagged-files.ts");
  }
  for (const test of tests) {
    if (test.mode === "run" && isQuick(test, tests) !== (inject("run").part === "quick")) {
      test.mode = "skip";
      test.result = { state: "skip" };
      test.meta.isInOtherPart = true;
    }
  }
});
