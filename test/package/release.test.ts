import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { expect, test } from "vitest";
import { folderWith } from "../support/folder.ts";

function writeVersion(files: Record<string, string>) {
  const cwd = folderWith({
    "package.json": { version: "0.2.0" },
    "deno.json": '{\n  "version": "0.1.0"\n}',
    "src/cli/version.ts": 'export const version = "0.1.0";',
    "CHANGELOG.md": "# Changelog\n\n## [Unreleased]\n\n- A change.\n",
    "README.md": "npm install @danube-messaging/client",
    "docs/install.md": "npm install danube-messaging-client-0.1.0.tgz",
    ...files,
  });
  return { cwd, ...spawnSync(process.execPath, [resolve("scripts/release.ts"), "write"], { cwd, encoding: "utf8" }) };
}

test("a new version updates the pages that name a tarball, and accepts those that do not", () => {
  const { cwd, status, stderr } = writeVersion({});
  expect(status, stderr).toBe(0);
  expect(readFileSync(join(cwd, "docs/install.md"), "utf8")).toContain("client-0.2.0.tgz");
});

test("a manifest must have a version", () => {
  expect(writeVersion({ "deno.json": "{}" }).stderr).toContain("version mismatch in deno.json");
});
