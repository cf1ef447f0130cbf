import { existsSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { type RunOptions, type RunResult, run } from "./run.ts";

export type Runtime = "node" | "deno" | "bun";
export const runtimes: readonly Runtime[] = ["node", "deno", "bun"];

const root = fileURLToPath(new URL("..", import.meta.url));
const extension = process.platform === "win32" ? ".exe" : "";

/** Where each runtime's npm package puts its executable. The launchers in `.bin` do not pass signals on. */
const executables: Readonly<Record<Runtime, string>> = {
  node: `node/bin/node${extension}`,
  deno: `deno/deno${extension}`,
  bun: "bun/bin/bun.exe",
};

/**
 * The executable of a runtime that npm has installed in `project`. Default: the machine's Node, or this project's
 * development dependency.
 */
export function executableOf(runtime: Runtime, project?: string): string {
  if (runtime === "node" && project === undefined) {
    return "Deno" in globalThis || "Bun" in globalThis ? "node" : process.execPath;
  }
  const path = join(project ?? root, "node_modules", executables[runtime]);
  if (!existsSync(path)) {
    throw new Error(`${path} not found; run npm install with install scripts enabled`);
  }
  return path;
}

/** The command that runs a file with all permissions. */
export function commandOf(runtime: Runtime): [command: string, ...args: string[]] {
  const args = { node: [], deno: ["run", "-A"], bun: ["run"] }[runtime];
  return [executableOf(runtime), ...args];
}

/** Runs a file directly on a runtime, without a test runner. */
export function runOn(runtime: Runtime, args: readonly string[], options?: RunOptions): Promise<RunResult> {
  const [command, ...flags] = commandOf(runtime);
  return run(command, [...flags, ...args], options);
}
