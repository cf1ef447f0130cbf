// A generated definition leaves some rules to its library: a date or bigint has no type, a `format` is not enforced, and
// `catch` or `coerce` accepts more than its type. Two definitions cannot show whether a change of such a part is breaking.

import { isObject } from "../../lib/json.ts";
import { prefixWithPath } from "../value-path.ts";
import { mapSubschemas } from "./definition.ts";
import { findIncompatiblePaths } from "./evolution.ts";
import { withoutGeneratorQuirks } from "./generator-quirks.ts";
import { applicators, assertions, definitionKeywords } from "./keywords.ts";
import { parseWithoutOutline } from "./outline-link.ts";
import { type SchemaNode, unenforcedKeyword } from "./standard/constraints.ts";

const formatKeywords: readonly string[] = ["format", "contentEncoding", "contentMediaType"];
const problem = "the change involves a date, bigint, format or conversion that JSON Schema does not describe";

/** A constraint that only itself satisfies, because the comparison does not look inside `not`. */
const marker = (name: string): SchemaNode => ({ not: { const: name } });

/** Compares two generated definitions as if each part that they do not describe matched only itself. */
export function findUndescribedChanges(reader: string, writer: string, isZod: boolean): string[] {
  // Releases of Zod disagree about the format beside a pattern, so the reader's does not count.
  const markedReader = JSON.stringify(mark(parseWithoutOutline(reader), !isZod));
  const markedWriter = JSON.stringify(mark(parseWithoutOutline(writer), true));
  const withoutQuirks = findIncompatiblePaths(
    withoutGeneratorQuirks(markedReader),
    withoutGeneratorQuirks(markedWriter),
  );
  return findIncompatiblePaths(markedReader, markedWriter)
    .filter((path) => withoutQuirks.includes(path))
    .map((path) => prefixWithPath(path, problem));
}

function mark(schema: unknown, marksEveryFormat: boolean): unknown {
  if (!isObject(schema)) {
    return schema;
  }
  const { [unenforcedKeyword]: unenforced, ...node } = schema;
  for (const [keyword, value] of Object.entries(node)) {
    // Beside declared properties, an untyped one means that the object is loose.
    const isLoose = keyword === "additionalProperties" && "properties" in node && JSON.stringify(value) === "{}";
    if (!isLoose && (applicators.has(keyword) || definitionKeywords.has(keyword))) {
      node[keyword] = mapSubschemas(keyword, value, (subschema) => mark(subschema, marksEveryFormat));
    }
  }
  const allOf = (node["allOf"] ?? []) as unknown[];
  const formats = marksEveryFormat || !("pattern" in node || allOf.length > 0) ? formatKeywords : [];
  const markers = formats.filter((keyword) => keyword in node).map((keyword) => marker(`format ${node[keyword]}`));
  // The definition lets a tuple omit an item that accepts anything, but the library may not.
  const items = Array.isArray(schema["prefixItems"]) ? schema["prefixItems"] : [];
  const length =
    items.map((item) => isObject(item) && (isUntyped(item) || unenforcedKeyword in item)).lastIndexOf(true) + 1;
  if (length > 0) {
    markers.push({ minItems: length });
  }
  if (unenforced !== undefined) {
    markers.push({ anyOf: [mark(unenforced, marksEveryFormat), marker(isUntyped(node) ? "fallback" : "coerced")] });
  } else if (isUntyped(node)) {
    markers.push(marker("untyped"));
  }
  return markers.length > 0 ? { ...node, allOf: [...allOf, ...markers] } : node;
}

function isUntyped(node: SchemaNode): boolean {
  const isRule = (keyword: string) => applicators.has(keyword) || assertions.has(keyword) || keyword === "$ref";
  return !Object.keys(node).some(isRule);
}
