import { type RunOptions, runOrThrow } from "../../scripts/run.ts";

/**
 * Compiles without optimizations or debug information, which takes a third less time. All programs use the same flags,
 * so that the standard library is compiled once.
 */
export function compileGo(
  command: "build" | "install",
  args: string[],
  { cwd = ".", env = {} }: RunOptions,
): Promise<void> {
  const flags = ["-gcflags=all=-N -l -dwarf=false", "-ldflags=-s"];
  return runOrThrow("go", [command, ...flags, ...args], { cwd, env: { CGO_ENABLED: "0", GOGC: "400", ...env } });
}
