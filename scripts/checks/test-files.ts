import { globSync } from "node:fs";
import { defaultRuns } from "../../test/support/runner/select.ts";

/** A file outside the suites would never run, and a file in two would run twice in an editor. */
export function checkTestFilesRun(): void {
  const included = defaultRuns().flatMap(({ suite: { test } }) =>
    globSync(test.include, { exclude: test.exclude ?? [] }),
  );
  const files = globSync("{test,packages}/**/*.test.ts", { exclude: ["**/node_modules"] });
  const misplaced = files.filter((file) => included.filter((other) => other === file).length !== 1);
  if (misplaced.length > 0) {
    throw new Error(`test files that are not in exactly one suite:\n${misplaced.join("\n")}`);
  }
}
