// Derives the outline of a generated definition. It must accept every value that the definition accepts, and should
// become looser whenever the definition does.

import { isObject } from "../../lib/json.ts";
import { resolvePointer } from "../../lib/json-pointer.ts";
import { isEqual, typeOf } from "./evolution-values.ts";
import { linkOutline, outlineReference, splitOutline } from "./outline-link.ts";
import type { SchemaNode } from "./standard/constraints.ts";

/** The keywords that brokers compare, apart from `type`, `enum`, `const` and `$ref`. None of them rejects `null`. */
// biome-ignore format: a list of words
const constraintKeywords: readonly string[] = [
  "minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "multipleOf", "minLength", "maxLength", "pattern",
  "format", "items", "minItems", "maxItems", "uniqueItems", "properties", "required", "additionalProperties",
  "minProperties", "maxProperties",
];

/** The keywords that brokers skip. */
const annotations = /^(\$(schema|id|comment|defs)|title|description|default|examples|deprecated|readOnly|writeOnly)$/;

/** Brokers reject a larger definition. */
const maxDefinitionBytes = 256 * 1024;

const isCompared = (keyword: string) => /^(type|enum|const)$/.test(keyword) || constraintKeywords.includes(keyword);

const pick = (node: SchemaNode, isKept: (keyword: string, value: unknown) => boolean): SchemaNode =>
  Object.fromEntries(Object.entries(node).filter(([keyword, value]) => isKept(keyword, value)));

const mapMembers = (members: unknown, transform: (schema: unknown, name: string) => unknown): SchemaNode =>
  Object.fromEntries(Object.entries(Object(members)).map(([name, schema]) => [name, transform(schema, name)]));

const isAny = (schema: unknown) => schema === true || isEqual(schema, {});

/** Adds an outline to a definition, unless brokers can compare the definition itself. */
export function withOutline(plain: string): string {
  const definition: SchemaNode = JSON.parse(plain);
  const { outline, isNeeded } = outlineOf(definition);
  return (isNeeded && serialize(definition, outline)) || plain;
}

/**
 * Gives a definition an outline without the parts that the `latest` version writes differently, so that brokers do not
 * compare those. The next version can list them again.
 */
export function withSharedOutline(plain: string, latest: string): string | undefined {
  const definition: SchemaNode = JSON.parse(plain);
  const { outline } = outlineOf(definition);
  return serialize(definition, keepShared(outline, splitOutline(JSON.parse(latest)).outline));
}

function serialize(definition: SchemaNode, outline: unknown): string | undefined {
  const linked = linkOutline(definition, outline);
  const text = linked && JSON.stringify(linked);
  return text && new TextEncoder().encode(text).length <= maxDefinitionBytes ? text : undefined;
}

function outlineOf(root: SchemaNode): { outline: unknown; isNeeded: boolean } {
  let isNeeded = false;

  function visit(schema: unknown): unknown {
    if (!isObject(schema)) {
      return schema;
    }
    const { $ref, anyOf, oneOf = anyOf, prefixItems, properties, additionalProperties, items } = schema;
    if (typeof $ref === "string") {
      return /^#(\/\$defs\/[^/]+)?$/.test($ref) ? { $ref: outlineReference + $ref.slice(1) } : {};
    }
    isNeeded ||= Object.keys(schema).some((keyword) => !isCompared(keyword) && !annotations.test(keyword));
    const node = pick(schema, isCompared);
    if (Array.isArray(oneOf) && Object.keys(node).length === 0) {
      return join(oneOf.map(visit));
    }
    node["properties"] &&= mapMembers(properties, visit);
    node["items"] = Array.isArray(prefixItems) ? join([...prefixItems, items ?? true].map(visit)) : visit(items);
    node["additionalProperties"] = "patternProperties" in schema ? undefined : visit(additionalProperties);
    // Brokers take `additionalProperties: {}` for a constraint.
    isNeeded ||= isEqual(additionalProperties, {});
    const isEmpty = (keyword: string, value: unknown) => /^(items|additionalProperties)$/.test(keyword) && isAny(value);
    return pick(node, (keyword, value) => value !== undefined && !isEmpty(keyword, value));
  }

  const $defs = root["$defs"] && mapMembers(root["$defs"], visit);
  // Brokers follow only one reference at a time, and the link to the outline is one.
  const target = typeof root["$ref"] === "string" ? resolvePointer(root, root["$ref"].slice(1)) : root;
  const outline = { ...Object(visit(target)), ...Object($defs && { $defs }) };
  return { outline, isNeeded };
}

/** Merges the outlines of a union's branches into one that accepts the values of each. */
function join(outlines: readonly unknown[]): SchemaNode {
  const branches = outlines.filter((outline) => outline !== false).map((outline): SchemaNode => Object(outline));
  if (branches.length === 0 || branches.some((branch) => typesOf(branch).length === 0)) {
    return {};
  }
  const node: SchemaNode = { type: [...new Set(branches.flatMap(typesOf))] };
  if (branches.some((branch) => "enum" in branch || "const" in branch) && branches.every(valuesOf)) {
    const values = branches.flatMap((branch) => valuesOf(branch) ?? []);
    node["enum"] = [...new Map(values.map((value) => [JSON.stringify(value), value])).values()];
  }
  // A keyword must not appear with a new branch, which brokers would take for a new constraint.
  const others = branches.filter((branch) => typesOf(branch).some((type) => type !== "null"));
  for (const keyword of constraintKeywords) {
    const values = others.map((branch) => branch[keyword]);
    node[keyword] = values.length === 0 || values.includes(undefined) ? undefined : joinKeyword(keyword, values);
  }
  return pick(node, (_, value) => value !== undefined);
}

function joinKeyword(keyword: string, values: readonly unknown[]): unknown {
  const [first] = values;
  if (values.length === 1) {
    return first;
  }
  switch (keyword) {
    case "items":
      return join(values);
    case "required":
      return (first as string[]).filter((name) => values.every((names) => (names as string[]).includes(name)));
    case "properties": {
      const common = pick(Object(first), (name) => values.every((members) => Object.hasOwn(Object(members), name)));
      return mapMembers(common, (_, name) => join(values.map((members) => Object(members)[name])));
    }
    case "additionalProperties":
      // It would now apply to the properties that only some branches list.
      return undefined;
    default:
      if (/^(min|max|exclusive)/.test(keyword)) {
        return (/min/i.test(keyword) ? Math.min : Math.max)(...(values as number[]));
      }
      return values.every((value) => value === first) ? first : undefined;
  }
}

function typesOf(node: SchemaNode): string[] {
  return "type" in node ? ([node["type"]].flat() as string[]) : (valuesOf(node)?.map(typeOf) ?? []);
}

/** Returns `undefined` if the node does not allow only constants. */
function valuesOf(node: SchemaNode): unknown[] | undefined {
  const { type, enum: values = "const" in node ? [node["const"]] : undefined } = node;
  return (values as unknown[]) ?? (type === "null" ? [null] : type === "boolean" ? [true, false] : undefined);
}

/** Reduces an outline to what brokers will find in the `latest` one. Returns `true` if nothing is left. */
function keepShared(outline: unknown, latest: unknown): unknown {
  if (!isObject(outline) || !isObject(latest)) {
    return outline === latest ? outline : true;
  }
  const isOwn = (keyword: string) => !/^(properties|required|items|additionalProperties)$/.test(keyword);
  const rulesOf = (node: SchemaNode) => pick(node, (keyword) => isOwn(keyword) && !annotations.test(keyword));
  if ("$ref" in outline || !isEqual(rulesOf(outline), rulesOf(latest))) {
    return true;
  }
  const node = { ...outline };
  for (const keyword of ["items", "additionalProperties"].filter((name) => isObject(outline[name]))) {
    node[keyword] = keepShared(outline[keyword], latest[keyword]);
    if (node[keyword] === true) {
      return true;
    }
  }
  if (node["properties"]) {
    const known = Object(latest["properties"]);
    const members = mapMembers(node["properties"], (schema, name) =>
      Object.hasOwn(known, name) ? keepShared(schema, known[name]) : schema,
    );
    // Brokers compare a property only if both versions list it, or if the object restricts unlisted ones.
    node["properties"] = "additionalProperties" in node ? members : pick(members, (_, schema) => schema !== true);
  }
  return node;
}
