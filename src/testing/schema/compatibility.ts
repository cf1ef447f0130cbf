import { findAvroIncompatibility } from "./avro-compatibility.ts";
import { toAvroType } from "./avro-types.ts";
import type { ParsedSchema } from "./definitions.ts";
import { findJsonIncompatibilities, type Side } from "./json-compatibility.ts";

export const compatibilityModes = ["none", "backward", "forward", "full"] as const;

export type CompatibilityMode = (typeof compatibilityModes)[number];

/** Returns the errors that a real broker reports for a change between two schemas of one type. */
export function findIncompatibilities(previous: ParsedSchema, next: ParsedSchema, mode: CompatibilityMode): string[] {
  if (previous.json === undefined || next.json === undefined) {
    return [];
  }
  const before: Side = { name: "old", root: previous.json };
  const after: Side = { name: "new", root: next.json };
  const compare = next.type === "avro" ? compareAvro : compareJson;
  return [
    ...(mode === "backward" || mode === "full" ? compare("backward", before, after) : []),
    ...(mode === "forward" || mode === "full" ? compare("forward", after, before) : []),
  ];
}

function compareAvro(direction: string, writer: Side, reader: Side): string[] {
  const reason = findAvroIncompatibility(toAvroType(writer.root), toAvroType(reader.root));
  const problem = `the ${reader.name} schema cannot read data written with the ${writer.name} one`;
  return reason === undefined ? [] : [`${direction} incompatible: ${problem}: ${reason}`];
}

function compareJson(direction: string, writer: Side, reader: Side): string[] {
  return findJsonIncompatibilities(writer, reader).map(
    ({ path, problem }) => `${direction} incompatible at ${path || "/"}: ${problem}`,
  );
}
