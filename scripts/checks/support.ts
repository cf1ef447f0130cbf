import { globSync } from "node:fs";
import { sep } from "node:path";
import { run } from "../run.ts";

/** The files that match, with forward slashes on every platform. */
export function filesMatching(pattern: string): string[] {
  return globSync(pattern).map((file) => file.replaceAll(sep, "/"));
}

/** Runs a command of the project. Throws what it printed where it fails. */
export async function command(name: string, args: string[]): Promise<void> {
  const { code, output } = await run(name, args);
  if (code !== 0) {
    throw new Error(`${name} ${args.join(" ")} ended with ${code}:\n${output}`);
  }
}

/** Throws where the two are not the same, as JSON. */
export function same(what: string, a: unknown, b: unknown): void {
  if (JSON.stringify(a) !== JSON.stringify(b)) {
    throw new Error(`${what} differ: ${JSON.stringify(a)} and ${JSON.stringify(b)}`);
  }
}
