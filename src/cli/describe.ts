import { type DanubeErrorCode, isDanubeError } from "../errors.ts";
import { self } from "./called.ts";
import { inFlags } from "./wording.ts";

/** What helps, where another command does. */
const advice: { readonly [code in DanubeErrorCode]?: string } = {
  NAMESPACE_NOT_FOUND: `; ${self} namespaces create makes one`,
};

/** An error for people: its code first. */
export function describeError(error: unknown): string {
  if (isDanubeError(error)) {
    const outcome = error.outcome === "unknown" ? "unknown whether it arrived" : error.outcome;
    return `${error.code}: ${inFlags(error)}${advice[error.code] ?? ""}${outcome ? ` (${outcome})` : ""}`;
  }
  return error instanceof Error ? inFlags(error) : String(error);
}
