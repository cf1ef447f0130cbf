import { isObject } from "../../lib/json.ts";
import { toJsPattern } from "../../schema/json/patterns.ts";
import type { JsonSchemaLibrary } from "../../schema/json/validator.ts";
import { type Json, type JsonObject, toCanonicalJson } from "./json.ts";

// The validator library does not check that a schema is itself valid, so this module implements a subset of the JSON
// Schema meta-schemas.

const types: readonly Json[] = ["array", "boolean", "integer", "null", "number", "object", "string"];

/** Constraints on keyword values. */
const rules: [keywords: string, rule: (value: Json, draft: string) => boolean][] = [
  ["$id $ref $schema $comment title description format", (value) => typeof value === "string"],
  ["uniqueItems readOnly writeOnly deprecated", (value) => typeof value === "boolean"],
  ["minLength maxLength minItems maxItems minProperties maxProperties minContains maxContains", isCount],
  ["minimum maximum exclusiveMinimum exclusiveMaximum", isLimit],
  ["multipleOf", (value) => typeof value === "number" && value > 0],
  ["enum", (value) => Array.isArray(value)],
  ["required", isStringSet],
  [
    "type",
    (value) =>
      isStringSet(value) ? value.length > 0 && value.every((item) => types.includes(item)) : types.includes(value),
  ],
  ["allOf anyOf oneOf prefixItems", (value) => Array.isArray(value) && value.length > 0],
  ["items", (value, draft) => !(Array.isArray(value) && draft.includes("2020-12"))],
  ["properties patternProperties $defs definitions dependentSchemas", isObject],
  ["patternProperties", (value) => isObject(value) && Object.keys(value).every(isPattern)],
  ["pattern", isPattern],
];

function isCount(value: Json): boolean {
  return Number.isInteger(value) && Number(value) >= 0;
}

/**
 * Checks the value of a numeric limit keyword. Draft 4 also allows booleans, for `exclusiveMinimum` and
 * `exclusiveMaximum`.
 */
function isLimit(value: Json, draft: string): boolean {
  return typeof value === "number" || (typeof value === "boolean" && draft.includes("draft-04"));
}

function isStringSet(value: Json): value is string[] {
  return (
    Array.isArray(value) && value.every((item) => typeof item === "string") && new Set(value).size === value.length
  );
}

function isPattern(value: Json): boolean {
  try {
    return typeof value === "string" && toJsPattern(value) !== undefined;
  } catch {
    return false;
  }
}

/** Describes the first error in a schema, or returns `undefined` if the schema is valid. */
export function findSchemaProblem(library: JsonSchemaLibrary, schema: Json, draft: string): string | undefined {
  if (!isObject(schema)) {
    return typeof schema === "boolean" ? undefined : `${toCanonicalJson(schema)} is not a schema`;
  }
  for (const [keyword, value] of Object.entries(schema)) {
    if (rules.some(([keywords, rule]) => keywords.split(" ").includes(keyword) && !rule(value, draft))) {
      return `"${keyword}" cannot be ${toCanonicalJson(value)}`;
    }
    const problems = subschemasOf(library, keyword, value).map((subschema) =>
      findSchemaProblem(library, subschema, draft),
    );
    const problem = problems.find((candidate) => candidate !== undefined);
    if (problem !== undefined) {
      return problem;
    }
  }
  return undefined;
}

function subschemasOf(library: JsonSchemaLibrary, keyword: string, value: Json): Json[] {
  const { schemaArrayKeyword, schemaKeyword, schemaMapKeyword } = library;
  if (schemaMapKeyword[keyword] === true) {
    return Object.values(value as JsonObject);
  }
  const isList = Array.isArray(value) && schemaArrayKeyword[keyword] === true;
  return isList ? value : schemaKeyword[keyword] === true ? [value] : [];
}
