import { cpSync, globSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pack } from "../../../scripts/pack.ts";
import { runOrThrow } from "../../../scripts/run.ts";

import { pinnedInstall } from "../../support/example-project.ts";

/** The optional packages that the programs import. */
const packages = ["zod", "avsc", "@cfworker/json-schema"];
const { devDependencies } = JSON.parse(readFileSync("package.json", "utf8"));

/** Creates a user's project with the packed package and `programs/`. */
export async function createNpmProject(folder: string): Promise<string> {
  const project = join(folder, "npm");
  cpSync("test/package/versions/programs", project, { recursive: true });
  writeFileSync(join(project, "package.json"), JSON.stringify({ private: true, type: "module" }));
  const versions = packages.map((name) => `${name}@${devDependencies[name]}`);
  await runOrThrow("npm", [...pinnedInstall, await pack(folder), ...versions], { cwd: project });
  return project;
}

/** Copies the package files of a fresh clone to `danube-client` in `folder`. */
export function createClone(folder: string): string {
  const clone = join(folder, "danube-client");
  const files = globSync(["{src,gen}/**/*.ts", "data/*", "scripts/*.js", "*.{json,js,md}", "LICENSE"]);
  for (const file of files) {
    cpSync(file, join(clone, file));
  }
  return clone;
}

/** Creates a Deno project as docs/install.md does, with the programs of `npmProject`. */
export function createDenoProject(folder: string, npmProject: string, version: string): string {
  const project = join(folder, `deno-${version}`);
  mkdirSync(project);
  for (const file of globSync("*.mjs", { cwd: npmProject })) {
    cpSync(join(npmProject, file), join(project, file));
  }
  cpSync("dist/deno", join(project, "third_party/danube-client"), { recursive: true });
  writeFileSync(join(project, "deno.json"), denoConfig(version));
  return project;
}

/** The `deno.json` of docs/install.md, for a version of Deno. */
export function denoConfig(version: string): string {
  const [, text = ""] = /```json\n(.*?)```/s.exec(readFileSync("docs/install.md", "utf8")) ?? [];
  // Pinned, whereas the manual allows any release of Zod 4. By default, Deno refuses a release on its first day.
  const pinned = text
    .replace(/npm:zod@\d+/, `npm:zod@${devDependencies.zod}`)
    .replace("{", '{\n  "minimumDependencyAge": 0,');
  return isBefore(version, "2.3.6") ? pinned.replace('"links"', '"patch"') : pinned;
}

export function isBefore(version: string, other: string): boolean {
  return version.localeCompare(other, "en", { numeric: true }) < 0;
}
