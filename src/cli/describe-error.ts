import { isDanubeError } from "../errors.ts";
import { toCliMessage } from "./error-messages.ts";

/** Formats an error for display, starting with its code. */
export function describeError(error: unknown): string {
  if (isDanubeError(error)) {
    const outcome = error.outcome === "unknown" ? "outcome unknown" : error.outcome;
    return `${error.code}: ${toCliMessage(error)}${outcome ? ` (${outcome})` : ""}`;
  }
  return error instanceof Error ? toCliMessage(error) : String(error);
}
