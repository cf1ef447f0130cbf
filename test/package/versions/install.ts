import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { runOrThrow } from "../../../scripts/run.ts";
import { executableOf, type Runtime } from "../../../scripts/runtimes.ts";

const cache = resolve("node_modules/.cache/runtimes");

/** Installs a version of a runtime for this platform from npm, unless it is cached. Returns its executable. */
export async function installRuntime(runtime: Runtime, version: string): Promise<string> {
  return executableOf(runtime, await installProgram(runtime, version));
}

/** Installs a version of a package from npm, unless it is cached. Returns the project that contains it. */
export async function installProgram(name: string, version: string): Promise<string> {
  const project = join(cache, `${name}-${version}`);
  if (!existsSync(project)) {
    mkdirSync(cache, { recursive: true });
    const draft = mkdtempSync(`${project}-`);
    const manifest = { private: true, dependencies: { [name]: version }, allowScripts: { [name]: true } };
    writeFileSync(join(draft, "package.json"), JSON.stringify(manifest));
    await runOrThrow("npm", ["install", "--prefer-offline"], { cwd: draft });
    // Another test file may have installed the same version meanwhile.
    if (existsSync(project)) {
      rmSync(draft, { recursive: true });
    } else {
      renameSync(draft, project);
    }
  }
  return project;
}
