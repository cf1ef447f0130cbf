import { checkArguments } from "../lib/arguments.ts";
import type { Schema } from "./schema.ts";

/**
 * Declares a custom schema and infers its types. This helper is optional. You can pass a plain {@link Schema} object
 * wherever a schema is expected.
 *
 * @example
 * ```ts
 * const csv = ownSchema<string[]>({ subject: "rows", encode: (row) => new TextEncoder().encode(row.join(",")) });
 * ```
 */
export function ownSchema<T, Decoded = T>(schema: Schema<T, Decoded>): Schema<T, Decoded> {
  checkArguments("ownSchema(schema)", 1, arguments);
  return schema;
}
