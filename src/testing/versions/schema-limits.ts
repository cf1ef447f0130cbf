import { isWithin, type Version } from "./features.ts";

/**
 * Whether the broker's schema libraries have the limits observed on 0.15.1, which are unknown for other versions:
 *
 * - Avro defaults and payloads must convert to a field's logical type, not just to its underlying type. No default
 *   converts to a decimal.
 * - The registry rejects patterns that only JavaScript compiles.
 */
export function hasSchemaLibraryLimits(version: Version): boolean {
  return isWithin(version, { from: "0.15", to: "0.15" });
}
