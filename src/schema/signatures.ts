import { type Signatures, withArgumentChecks } from "../lib/arguments.ts";
import { nothingToPrepare } from "./encode.ts";
import type { Schema } from "./schema.ts";

const signatures: Signatures<Schema<never, unknown>> = {
  encode: "(value)",
  decode: "(bytes)",
  decodeWith: "(definition)",
  compare: "(reader, writer)",
  isSame: "(definition)",
  prepare: "async ()",
};

/** Makes a built-in schema check its arguments. Libraries that wrap a codec pass it their context, as Zod does. */
export function withSchemaChecks<T, Decoded>(schema: Schema<T, Decoded>): Schema<T, Decoded> {
  const checked = withArgumentChecks<Schema<never, unknown>>(schema, signatures, true) as Schema<T, Decoded>;
  // That function is recognized by its identity, and has its own check.
  return schema.prepare === nothingToPrepare ? { ...checked, prepare: nothingToPrepare } : checked;
}
