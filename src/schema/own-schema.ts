import type { Schema } from "./schema.ts";

/**
 * Declares a custom schema and infers its types. Using this helper is optional, because every entry point also accepts
 * a plain {@link Schema} object.
 *
 * @example
 * ```ts
 * const csv = ownSchema<string[]>({ subject: "rows", encode: (row) => new TextEncoder().encode(row.join(",")) });
 * ```
 */
export function ownSchema<T, Decoded = T>(schema: Schema<T, Decoded>): Schema<T, Decoded> {
  return schema;
}
