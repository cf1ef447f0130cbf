// Git repositories of the client, for the installers to clone.

import { appendFileSync, cpSync, globSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { readJsrManifest, readManifest } from "../../../scripts/checks/manifests.ts";
import { stage } from "../../../scripts/pack.ts";
import { run, runOrThrow } from "../../../scripts/run.ts";

export const gitIdentity: Readonly<Record<string, string>> = {
  GIT_AUTHOR_NAME: "test",
  GIT_AUTHOR_EMAIL: "test@localhost",
  GIT_COMMITTER_NAME: "test",
  GIT_COMMITTER_EMAIL: "test@localhost",
};

/** The commits, oldest first. The client of each prints `revision NAME` when it loads. */
export type Revision = "first" | "second";

export interface Origin {
  url: string;
  commits: Record<Revision, string>;
}

/** The version in this checkout's lockfile. Tests use it in place of a range, so that a new release cannot break them. */
export function lockedVersion(name: string): string {
  return JSON.parse(readFileSync(`node_modules/${name}/package.json`, "utf8")).version;
}

/** Installs in seconds with npm and Bun: it has no development tools, and its build unpacks this checkout's dist/. */
export async function createPrebuiltOrigin(folder: string): Promise<Origin> {
  using staged = stage();
  cpSync(staged.path, folder, { recursive: true });
  copyEntries(["src", "gen", "examples", ".gitignore"], folder);
  writePrebuiltManifest(folder);
  await runOrThrow("tar", ["-cf", "built.tar", "dist"], { cwd: folder });
  return commitRevisions(folder);
}

/** Has the real build, for which Deno downloads only two tools. */
export function createSourceOrigin(folder: string): Promise<Origin> {
  const files = globSync(["*.{json,js,md}", "scripts/*.js", "LICENSE", ".gitignore"]);
  copyEntries(["src", "gen", "data", "docs", "examples", ...files], folder);
  const [npm, jsr] = [readManifest(), readJsrManifest()];
  // Deno installs the optional packages too.
  for (const name of Object.keys({ ...npm.dependencies, ...npm.peerDependencies })) {
    jsr.imports[name] = `npm:${name}@${lockedVersion(name)}`;
  }
  writeFileSync(join(folder, "deno.json"), JSON.stringify(jsr));
  return commitRevisions(folder);
}

function copyEntries(entries: string[], folder: string): void {
  for (const entry of entries) {
    cpSync(entry, join(folder, entry), { recursive: true, filter: (path) => !/node_modules|\.next/.test(path) });
  }
}

async function commitRevisions(folder: string): Promise<Origin> {
  const sh = (script: string) => runOrThrow("sh", ["-ec", script], { cwd: folder, env: gitIdentity });
  await sh("git init --quiet");
  const entryPoint = readFileSync("src/entries/main.ts", "utf8");
  const commit = async (revision: Revision) => {
    writeFileSync(join(folder, "src/entries/main.ts"), entryPoint);
    appendFileSync(join(folder, "src/entries/main.ts"), `console.log("revision ${revision}");\n`);
    await sh(`git add --all && git commit --quiet --message ${revision}`);
    return (await run("git", ["rev-parse", "HEAD"], { cwd: folder })).output.trim();
  };
  return { url: `file://${folder}`, commits: { first: await commit("first"), second: await commit("second") } };
}

function writePrebuiltManifest(folder: string): void {
  const npm = readManifest();
  const dependencies = Object.fromEntries(Object.keys(npm.dependencies).map((name) => [name, lockedVersion(name)]));
  const build = "tar -xf built.tar && tail -n 1 src/entries/main.ts >> dist/src/entries/main.js";
  const scripts = { build, prepare: build };
  writeFileSync(join(folder, "package.json"), JSON.stringify({ ...npm, dependencies, devDependencies: {}, scripts }));
}
