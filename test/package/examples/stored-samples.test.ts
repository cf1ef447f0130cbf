import { globSync, mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { runOrThrow } from "../../../scripts/run.ts";

test("test/stored/write.ts writes a sample for each folder of stored data", async () => {
  using output = mkdtempDisposableSync(join(tmpdir(), "danube-stored-"));
  await runOrThrow("node", ["test/stored/write.ts", output.path]);
  const foldersOf = (cwd: string) => globSync("*/", { cwd }).sort();
  expect(foldersOf(output.path)).toEqual(foldersOf("test/stored"));
});
