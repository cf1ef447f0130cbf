// Says why a handler has failed. The text of an error often hides that, as with "fetch failed". Its causes contribute
// only their codes, because the application has not chosen their texts, which may hold secrets.

import { briefErrorText, errorText, isPublicWord } from "./user-callbacks.ts";

/** Bounds the search, because causes can form a cycle, and an `AggregateError` can have thousands. */
const maxCauses = 100;
const maxCodes = 5;

/** Returns the codes of the causes as a suffix, such as `" (ECONNREFUSED)"`, or an empty string. Never throws. */
export function causeCodes(thrown: unknown): string {
  const errors = new Set([thrown]);
  const codes = new Set<unknown>();
  // The loop also visits the errors that it adds.
  for (const current of errors) {
    try {
      const { code, cause, errors: aggregated, error, suppressed } = Object(current);
      if (current !== thrown && isPublicWord(code)) {
        codes.add(code);
      }
      const causes = [cause, error, suppressed, ...(Array.isArray(aggregated) ? aggregated.slice(0, maxCauses) : [])];
      for (const next of errors.size < maxCauses ? causes : []) {
        errors.add(next);
      }
    } catch {
      // A getter has thrown.
    }
  }
  return codes.size > 0 ? ` (${[...codes].slice(0, maxCodes).join(", ")})` : "";
}

/** Returns the text of a thrown value with the codes of its causes, which a truncation spares. */
export function failureText(thrown: unknown, maxLength: number = Number.POSITIVE_INFINITY): string {
  const codes = causeCodes(thrown);
  return errorText(thrown).slice(0, maxLength - codes.length) + codes;
}

/** Returns the {@link failureText} for a warning. */
export function briefFailureText(thrown: unknown): string {
  return briefErrorText(thrown) + causeCodes(thrown);
}
