import { cpSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { run } from "../../scripts/run.ts";

test("git ignores no file of the Deno copy, whatever the project's rules match", async () => {
  const project = mkdtempSync(join(tmpdir(), "danube-copy-"));
  onTestFinished(() => rmSync(project, { recursive: true }));
  cpSync("dist/deno", join(project, "third_party/danube-client"), { recursive: true });
  // Every file and folder, except the two folders that lead to the copy.
  writeFileSync(join(project, ".gitignore"), "*\n!/third_party/\n!/third_party/danube-client/\n");
  await run("git", ["init", "--quiet"], { cwd: project });
  const ignored = await run("git", ["ls-files", "--others", "--ignored", "--exclude-standard"], { cwd: project });
  expect(ignored).toMatchObject({ code: 0, output: ".gitignore\n" });
});
