import { globSync } from "node:fs";
import { sep } from "node:path";
import { run } from "../run.ts";

/** The files that match, with forward slashes on every platform. */
export function filesMatching(pattern: string): string[] {
  return globSync(pattern).map((file) => file.replaceAll(sep, "/"));
}

/** Runs a command. If it fails, throws an error that includes its output. */
export async function runCommand(name: string, args: string[]): Promise<void> {
  const { code, output } = await run(name, args);
  if (code !== 0) {
    throw new Error(`${name} ${args.join(" ")} exited with code ${code}:\n${output}`);
  }
}

/** Throws if the two values differ when serialized as JSON. */
export function assertSame(label: string, a: unknown, b: unknown): void {
  if (JSON.stringify(a) !== JSON.stringify(b)) {
    throw new Error(`mismatch in ${label}: ${JSON.stringify(a)} vs. ${JSON.stringify(b)}`);
  }
}
