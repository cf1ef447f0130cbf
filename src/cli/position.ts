import type { Position } from "../admin/seek.ts";
import { displayName, parseDuration, parseInteger, UsageError } from "./usage.ts";

/** The positions that have a name. */
export const namedPositions = ["beginning", "next"] as const;

/** Parses a position in a reliable topic. `option` is an option name, or an argument name in uppercase. */
export function parsePosition(option: string, text: string): Position {
  const named = namedPositions.find((name) => name === text);
  if (named) {
    return named;
  }
  if (/^[\d.]+(ms|s|m|h)?$/.test(text)) {
    return /\d$/.test(text)
      ? (parseInteger(option, text, 0) as number)
      : new Date(Date.now() - (parseDuration(option, text) as number));
  }
  if (!/^\d{4}-\d\d-\d\d/.test(text) || Number.isNaN(Date.parse(text))) {
    throw new UsageError(
      `${displayName(option)} must be beginning, next, a timestamp (2026-12-01T10:00Z), an age (10m) or an offset`,
    );
  }
  return new Date(text);
}
