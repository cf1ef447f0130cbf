import type { Schema as Definition } from "@cfworker/json-schema";
import { DanubeError } from "../../errors.ts";
import { forValidator } from "./definition.ts";

/** What the package `@cfworker/json-schema` exports. */
export type JsonSchemaLibrary = typeof import("@cfworker/json-schema");

/** Says what is wrong with a value, or `undefined` when nothing is. */
export type JsonSchemaValidator = (value: unknown) => string | undefined;

/** The most complaints that are told; one wrong property can make dozens. */
const maxComplaints = 3;

// biome-ignore format: a list of words
const containers: ReadonlySet<string> = new Set([
  "properties", "patternProperties", "additionalProperties", "unevaluatedProperties", "propertyNames", "dependentSchemas",
  "items", "prefixItems", "additionalItems", "unevaluatedItems", "allOf", "$ref", "$recursiveRef", "if",
]);

/** Who sends JSON without a schema, or no JSON at all, need not have the package: it is `UNSUPPORTED` only here that it is not there. */
export async function loadJsonSchemaLibrary(): Promise<JsonSchemaLibrary> {
  // Bundlers put it in where it is installed, for which they must see its name, and pass over it where it is not, which they do
  // for an `import()` that stands in a `try` itself.
  try {
    return await import("@cfworker/json-schema");
  } catch (cause) {
    const message = `json() with a schema needs the package "@cfworker/json-schema": npm install @cfworker/json-schema`;
    throw new DanubeError("UNSUPPORTED", message, { cause });
  }
}

/** Makes a validator of a JSON Schema's text. An interpreter, so it also works where code must not be made at run time. */
export function jsonSchemaValidator(library: JsonSchemaLibrary, definition: string): JsonSchemaValidator {
  const { schema, draft } = forValidator(JSON.parse(definition));
  const validator = new library.Validator(schema, draft, false);
  const reference = danglingReference(library, schema);
  if (reference !== undefined) {
    throw new Error(`${JSON.stringify(reference)} leads to nothing in it, and nothing is fetched`);
  }
  return (value) => {
    const { valid, errors } = validator.validate(value);
    if (valid) {
      return undefined;
    }
    // Each level says once more that something below it is wrong: what is below tells what.
    const telling = errors.filter(({ keyword }) => !containers.has(keyword));
    const told = (telling.length > 0 ? telling : errors).slice(0, maxComplaints);
    return told.map(({ instanceLocation, error }) => `${instanceLocation}: ${withoutValue(error)}`).join("; ");
  };
}

/** Complaints about numbers begin with the number, which is a part of the message. */
function withoutValue(complaint: string): string {
  return complaint.replace(/^-?\d\S* is (not a multiple|greater|less)/, "Number is $1");
}

/** The library notices one only when a value leads there. */
function danglingReference({ dereference }: JsonSchemaLibrary, schema: Definition | boolean): string | undefined {
  const places = dereference(schema);
  for (const place of Object.values(places)) {
    const { $ref, __absolute_ref__: target = "" } = typeof place === "object" ? place : {};
    if ($ref !== undefined && places[target] === undefined) {
      return $ref;
    }
  }
  return undefined;
}
