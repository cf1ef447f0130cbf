import { hasPart, type StandardSchema, vendorOf } from "../standard-schema.ts";
import { findDeclarations } from "./declarations.ts";

/**
 * Returns the values of the enums and literals that a generated JSON Schema may lack: those in the structure of a Zod or
 * Valibot schema, and those of the `jsonSchema` option.
 */
export function findEnumValues(schema: StandardSchema, jsonSchema: string | undefined): unknown[] {
  const values: unknown[][] = [[...findDeclarations(jsonSchema && JSON.parse(jsonSchema)).literals]];
  const seen = new Set<unknown>();

  function collect(part: unknown): boolean {
    const { typeName, shape } = Object(part);
    values.push(valuesOf(Object(part)));
    // Zod 3 keeps the members of an object behind a function.
    return typeName === "ZodObject" && !seen.has(shape) && seen.add(shape) && hasPart(shape(), collect, seen);
  }

  // Other libraries may run any code in a property.
  if (/^(zod|valibot)$/.test(vendorOf(schema))) {
    hasPart(schema, collect, seen);
  }
  return values.flat();
}

function valuesOf(part: Record<string, unknown>): unknown[] {
  const zod = Object(part["_zod"]);
  if (zod.def?.type === "enum" || zod.def?.type === "literal") {
    return [...zod.values];
  }
  const { kind, type, options, literal, typeName, values, value } = Object(part);
  if (kind === "schema") {
    return type === "picklist" || type === "enum" ? options : type === "literal" ? [literal] : [];
  }
  // The definitions of Zod 3.
  if (typeName === "ZodEnum" || typeName === "ZodNativeEnum") {
    return Object.values(values);
  }
  return typeName === "ZodLiteral" ? [value] : [];
}
