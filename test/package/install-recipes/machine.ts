import { mkdirSync, mkdtempSync } from "node:fs";
import { delimiter, join } from "node:path";
import { environment, run, runOrThrow } from "../../../scripts/run.ts";
import { pinnedDate } from "../../support/example-project.ts";
import { gitIdentity } from "./origin.ts";

/** A folder with caches of its own, because a cached tarball would hide that a project lacks it. */
export interface Machine {
  home: string;
  /** Runs a script in a subfolder of `home`, and returns its output. Throws if a command fails. */
  sh(folder: string, script: string, env?: Record<string, string>): Promise<string>;
}

/** A search path in which the programs in `bin` take precedence. */
export function pathWith(bin: string): string {
  return `${bin}${delimiter}${environment()["PATH"]}`;
}

/** A search path with only the programs in `bin`, git and a few POSIX tools, which it links in `parent`. */
export async function pathWithOnly(bin: string, parent: string): Promise<string> {
  const tools = mkdtempSync(join(parent, "tools-"));
  const link = 'for name in git sh cat cp mkdir mv rm sed tar; do ln -s "$(command -v $name)" .; done';
  await runOrThrow("sh", ["-ec", link], { cwd: tools });
  return `${bin}${delimiter}${tools}`;
}

export function createMachine(parent: string, path: string): Machine {
  const home = mkdtempSync(join(parent, "machine-"));
  mkdirSync(join(home, "tmp"));
  const settings = {
    ...gitIdentity,
    PATH: path,
    TMPDIR: join(home, "tmp"),
    DENO_DIR: join(home, "cache/deno"),
    BUN_INSTALL_CACHE_DIR: join(home, "cache/bun"),
    npm_config_cache: join(home, "cache/npm"),
    npm_config_before: pinnedDate,
    npm_config_update_notifier: "false",
    DENO_NO_UPDATE_CHECK: "1",
    // Deno downloads the package's dependencies, possibly through a company's TLS proxy.
    DENO_TLS_CA_STORE: "system,mozilla",
  };
  return {
    home,
    async sh(folder, script, env = {}) {
      const { code, output } = await run("sh", ["-ec", script], {
        cwd: join(home, folder),
        env: { ...settings, ...env },
      });
      if (code !== 0) {
        throw new Error(`script exited with code ${code}:\n${script.trim()}\n\n${output}`);
      }
      return output;
    },
  };
}
