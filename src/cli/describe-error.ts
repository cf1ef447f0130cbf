import { type DanubeErrorCode, isDanubeError } from "../errors.ts";
import { inFlags } from "./error-messages.ts";
import { self } from "./invocation.ts";

/** Hints for errors that another command can resolve. */
const advice: { readonly [code in DanubeErrorCode]?: string } = {
  NAMESPACE_NOT_FOUND: `; create it with ${self} namespaces create`,
};

/** Formats an error for display, starting with its code. */
export function describeError(error: unknown): string {
  if (isDanubeError(error)) {
    const outcome = error.outcome === "unknown" ? "outcome unknown" : error.outcome;
    return `${error.code}: ${inFlags(error)}${advice[error.code] ?? ""}${outcome ? ` (${outcome})` : ""}`;
  }
  return error instanceof Error ? inFlags(error) : String(error);
}
