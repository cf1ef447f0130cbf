import { isObject } from "../../lib/json.ts";
import { resolvePointer } from "../../lib/json-pointer.ts";
import { isCount, type Json, type JsonObject, toCanonicalJson } from "./json.ts";

// The validator library does not check that a schema is itself valid, so this module implements a subset of the JSON
// Schema meta-schemas.

export interface Dialect {
  /** 4, 6, 7, 2019 or 2020. */
  readonly draft: number;
  isPattern(pattern: string): boolean;
}

const types: readonly Json[] = ["array", "boolean", "integer", "null", "number", "object", "string"];

/** The draft that introduced each keyword. Earlier drafts allow any value for it. */
// biome-ignore format: a table
const firstDrafts = new Map(Object.entries({
  $id: 6, examples: 6, contains: 6, propertyNames: 6, contentEncoding: 7, contentMediaType: 7,
  // biome-ignore lint/suspicious/noThenProperty: a JSON Schema keyword
  $comment: 7, readOnly: 7, writeOnly: 7, if: 7, then: 7, else: 7,
  $anchor: 2019, $defs: 2019, deprecated: 2019, minContains: 2019, maxContains: 2019, dependentRequired: 2019,
  dependentSchemas: 2019, unevaluatedItems: 2019, unevaluatedProperties: 2019, prefixItems: 2020,
}));

const mapKeywords = "properties patternProperties $defs definitions dependentSchemas dependencies";
const listKeywords = "allOf anyOf oneOf prefixItems";
const schemaKeywords =
  "items additionalItems unevaluatedItems contains additionalProperties unevaluatedProperties propertyNames not if then else";

/** Constraints on keyword values. */
const rules: [keywords: string, rule: (value: Json, draft: number) => boolean][] = [
  [
    "$id $ref $schema $anchor $comment title description format pattern contentEncoding contentMediaType",
    (value) => typeof value === "string",
  ],
  ["$id", (value, draft) => isUriReference(String(value)) && (draft < 2019 || !/#./.test(String(value)))],
  ["id", (value, draft) => draft > 4 || typeof value === "string"],
  ["$ref", (value, draft) => (draft !== 6 && draft !== 7) || isUriReference(String(value))],
  ["$anchor", (value) => /^[A-Za-z_][\w.:-]*$/.test(String(value))],
  ["uniqueItems readOnly writeOnly deprecated", (value) => typeof value === "boolean"],
  ["minLength maxLength minItems maxItems minProperties maxProperties minContains maxContains", isCount],
  ["minimum maximum", (value) => typeof value === "number"],
  [
    "exclusiveMinimum exclusiveMaximum",
    (value, draft) => (draft === 4 ? typeof value === "boolean" : typeof value === "number"),
  ],
  ["multipleOf", (value) => typeof value === "number" && value > 0],
  ["enum examples", (value) => Array.isArray(value)],
  ["required", (value, draft) => isStringSet(value) && (draft > 4 || value.length > 0)],
  ["dependentRequired", (value) => isObject(value) && Object.values(value).every(isStringSet)],
  [
    "type",
    (value) =>
      isStringSet(value) ? value.length > 0 && value.every((item) => types.includes(item)) : types.includes(value),
  ],
  [listKeywords, (value) => Array.isArray(value) && value.length > 0],
  ["items", (value, draft) => !Array.isArray(value) || (draft < 2020 && value.length > 0)],
  [mapKeywords, isObject],
];

function isStringSet(value: Json): value is string[] {
  return (
    Array.isArray(value) && value.every((item) => typeof item === "string") && new Set(value).size === value.length
  );
}

function isUriReference(value: string): boolean {
  return /^([\w.~:/?#@!$&'()*+,;=[\]-]|%[\da-f]{2})*$/i.test(value) && !/#.*[#[\]]/.test(value);
}

const isOneOf = (keywords: string, keyword: string) => keywords.split(" ").includes(keyword);

/** Throws for the first error in a schema. Resolves only JSON pointers, and leaves other references to the validator. */
export function checkJsonSchema(schema: Json, dialect: Dialect): { mayHaveDanglingReference: boolean } {
  checkKeywords(schema, dialect);
  const unresolved = checkUsedSchemas(schema, dialect);
  // Real brokers have the meta-schemas built in, and need every other document, even for an unused definition.
  const needsDocument = /"\$ref":"(?!#|https?:\/\/json-schema\.org\/draft)/.test(JSON.stringify(schema));
  return { mayHaveDanglingReference: needsDocument || unresolved.some((reference) => reference.startsWith("#")) };
}

function checkKeywords(schema: Json, dialect: Dialect): void {
  const { draft } = dialect;
  if (typeof schema === "boolean") {
    return;
  }
  if (!isObject(schema)) {
    throw new Error(`${toCanonicalJson(schema)} is not a schema`);
  }
  for (const [keyword, value] of keywordsOf(schema, draft)) {
    if (rules.some(([keywords, rule]) => isOneOf(keywords, keyword) && !rule(value, draft))) {
      throw new Error(`"${keyword}" cannot be ${toCanonicalJson(value)}`);
    }
    for (const subschema of subschemasOf(keyword, value)) {
      checkKeywords(subschema, dialect);
    }
  }
  // Only these drafts assert the formats in their meta-schemas.
  if (draft <= 7) {
    checkPattern(schema["pattern"], dialect);
  }
}

function checkPattern(pattern: Json | undefined, { isPattern }: Dialect): void {
  if (typeof pattern === "string" && !isPattern(pattern)) {
    throw new Error(`the pattern ${JSON.stringify(pattern)} is not valid in Rust's regular expression syntax`);
  }
}

/** Checks patterns and references, which real brokers compile only if they are used. Returns unresolved references. */
function checkUsedSchemas(root: Json, dialect: Dialect): string[] {
  const { draft } = dialect;
  const unresolved: string[] = [];
  const seen = new Set<Json>();
  function visit(schema: Json | undefined, enclosingDocument: Json): void {
    if (!isObject(schema) || seen.has(schema)) {
      return;
    }
    seen.add(schema);
    const { $id, $ref, pattern, patternProperties } = schema;
    const document = typeof $id === "string" && !$id.startsWith("#") ? schema : enclosingDocument;
    if (typeof $ref === "string") {
      if (!isUriReference($ref)) {
        throw new Error(`Invalid URI reference '${$ref}'`);
      }
      const target = followPointer($ref, document);
      if (target === undefined) {
        unresolved.push($ref);
      }
      visit(target, document);
      // These drafts ignore the siblings of a reference.
      if (draft <= 7) {
        return;
      }
    }
    for (const source of [pattern, ...Object.keys(patternProperties ?? {})]) {
      checkPattern(source, dialect);
    }
    for (const [keyword, value] of keywordsOf(schema, draft)) {
      for (const subschema of isApplied(keyword, schema) ? subschemasOf(keyword, value) : []) {
        visit(subschema, document);
      }
    }
  }
  visit(root, root);
  return unresolved;
}

/** Whether a keyword's subschemas take effect without a reference to them. */
function isApplied(keyword: string, schema: JsonObject): boolean {
  if (isOneOf("if then else", keyword)) {
    return "if" in schema && ("then" in schema || "else" in schema);
  }
  return keyword === "additionalItems" ? Array.isArray(schema["items"]) : !isOneOf("$defs definitions", keyword);
}

function followPointer(reference: string, document: Json): Json | undefined {
  if (!reference.startsWith("#/")) {
    return reference === "#" ? document : undefined;
  }
  return resolvePointer(document, decodeURIComponent(reference.slice(1))) as Json | undefined;
}

function keywordsOf(schema: JsonObject, draft: number): [string, Json][] {
  return Object.entries(schema).filter(
    ([keyword]) => (firstDrafts.get(keyword) ?? 0) <= draft && !(keyword === "additionalItems" && draft === 2020),
  );
}

function subschemasOf(keyword: string, value: Json): Json[] {
  if (isOneOf(mapKeywords, keyword)) {
    return Object.values(value as JsonObject).filter((member) => keyword !== "dependencies" || !isStringSet(member));
  }
  const isList = Array.isArray(value) && (keyword === "items" || isOneOf(listKeywords, keyword));
  return isList ? value : isOneOf(schemaKeywords, keyword) ? [value] : [];
}
