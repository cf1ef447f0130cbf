import { type DanubeErrorCode, isDanubeError } from "../errors.ts";
import { toCliMessage } from "./error-messages.ts";
import { cliName } from "./invocation.ts";

/** Hints for errors that another command can resolve. */
const hints: { readonly [code in DanubeErrorCode]?: string } = {
  NAMESPACE_NOT_FOUND: `; create it with ${cliName} namespaces create`,
};

/** Formats an error for display, starting with its code. */
export function describeError(error: unknown): string {
  if (isDanubeError(error)) {
    const outcome = error.outcome === "unknown" ? "outcome unknown" : error.outcome;
    return `${error.code}: ${toCliMessage(error)}${hints[error.code] ?? ""}${outcome ? ` (${outcome})` : ""}`;
  }
  return error instanceof Error ? toCliMessage(error) : String(error);
}
