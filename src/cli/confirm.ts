import process from "node:process";
import { createInterface } from "node:readline";
import { escapeControls } from "./output.ts";
import { UsageError } from "./usage.ts";

const yesOption = { yes: { type: "boolean", short: "y", help: "skip the confirmation prompt" } } as const;

/** The `--yes` option, for commands that call {@link confirmAction}. */
export const confirmOptions: typeof yesOption = yesOption;

interface Terminal {
  readonly input: NodeJS.ReadableStream & { readonly isTTY?: boolean };
  readonly output: { readonly isTTY?: boolean; write(text: string): unknown };
}

/**
 * Prompts for confirmation of the irreversible action described by `description`, unless `--yes` is set. Throws if a
 * prompt is needed and there is no terminal.
 */
export async function confirmAction(
  description: string,
  values: { yes?: boolean | undefined },
  { input, output }: Terminal = { input: process.stdin, output: process.stderr },
): Promise<boolean> {
  if (values.yes) {
    return true;
  }
  if (!input.isTTY || !output.isTTY) {
    throw new UsageError(`${description}. Cannot prompt in non-interactive mode; pass --yes`);
  }
  output.write(`${escapeControls(description)}. Continue? [y/N] `);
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
