import process from "node:process";
import { createInterface } from "node:readline";
import { escapeControls } from "./output.ts";
import { UsageError } from "./usage.ts";

const yes = { yes: { type: "boolean", short: "y", help: "do it without asking" } } as const;

/** The option of every command that {@link isConfirmed} asks about. */
export const confirmOptions: typeof yes = yes;

interface Terminal {
  readonly input: NodeJS.ReadableStream & { readonly isTTY?: boolean };
  readonly output: { readonly isTTY?: boolean; write(text: string): unknown };
}

/**
 * Whether the user wants what cannot be undone, and `what` says: by `--yes`, or by an answer at the terminal. Without a terminal, it
 * throws.
 */
export async function isConfirmed(
  what: string,
  values: { yes?: boolean | undefined },
  { input, output }: Terminal = { input: process.stdin, output: process.stderr },
): Promise<boolean> {
  if (values.yes) {
    return true;
  }
  if (!input.isTTY || !output.isTTY) {
    throw new UsageError(`${what}. Nobody can be asked here: add --yes`);
  }
  output.write(`${escapeControls(what)}. Go on? [y/N] `);
  const lines = createInterface({ input });
  try {
    for await (const line of lines) {
      return /^\s*y(es)?\s*$/i.test(line);
    }
    output.write("\n");
    return false;
  } finally {
    lines.close();
  }
}
