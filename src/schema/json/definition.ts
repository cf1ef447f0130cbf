import type { Schema as Definition, SchemaDraft } from "@cfworker/json-schema";
import { readable } from "./patterns.ts";
import { uniqueItemsRule } from "./unique-items.ts";

// Brokers validate with Rust's jsonschema crate. The client's validator behaves differently: it applies keywords that
// the schema's draft does not have, asserts every `format`, and does not support `$dynamicRef`. This module rewrites
// the schema to compensate, so that the client does not reject values that brokers accept.

type JsonSchemaNode = Readonly<Record<string, unknown>>;

/** A schema rewritten for the validator. */
export interface ValidatorInput {
  readonly schema: Definition | boolean;
  readonly draft: SchemaDraft;
  /**
   * The array that all rewritten `uniqueItems` rules share, or `undefined` if the schema does not use `uniqueItems`.
   */
  readonly withDuplicates: unknown[] | undefined;
}

/** Maps each keyword to the JSON Schema draft that introduced it. */
// biome-ignore format: a table
const since: Record<string, number> = {
  const: 6, contains: 6, propertyNames: 6, if: 7,
  dependentRequired: 2019, dependentSchemas: 2019, unevaluatedItems: 2019, unevaluatedProperties: 2019,
  minContains: 2019, maxContains: 2019, $recursiveRef: 2019, prefixItems: 2020,
};

/**
 * Maps each format that brokers check to the draft that introduced it. In draft 2019-09 or later, `format` is only an
 * annotation.
 */
// biome-ignore format: a table
const formats: Record<string, number> = {
  date: 4, "date-time": 4, time: 4, email: 4, hostname: 4, ipv4: 4, ipv6: 4, regex: 4, uri: 4,
  "uri-reference": 6, "uri-template": 6, "json-pointer": 6, "relative-json-pointer": 7,
};

const maps: readonly string[] = [
  "properties",
  "patternProperties",
  "$defs",
  "definitions",
  "dependentSchemas",
  "dependencies",
];
/** Keywords whose values are data, even if they look like schemas. */
const data: readonly string[] = ["const", "enum", "default", "examples"];

/**
 * Rewrites a schema so that the validator accepts the same values as brokers. Throws a `TypeError` for unsupported
 * patterns and references.
 */
export function forValidator(schema: unknown): ValidatorInput {
  const named = isObject(schema) ? String(schema["$schema"]) : "";
  const [, old, later] = /draft-0?(4|6|7)|draft\/(2019|2020)-/.exec(named) ?? [];
  const year = Number(old ?? later ?? 2020);
  const withDuplicates = JSON.stringify(schema).includes('"uniqueItems":true') ? [] : undefined;
  const copied = bounded(copy(year === 2020 ? withoutDynamicReferences(schema) : schema, year), withDuplicates ?? []);
  // Draft 6 is a subset of draft 7.
  const draft = ({ 4: "4", 6: "7", 7: "7", 2019: "2019-09" } as const)[year] ?? "2020-12";
  return { schema: copied as Definition | boolean, draft, withDuplicates };
}

function copy(schema: unknown, year: number): unknown {
  return mapped(schema, (keyword, value) => {
    const isNewer = (since[keyword] ?? 0) > year || (keyword === "$recursiveRef" && year === 2020);
    const isRemark = keyword === "format" && (year > 7 || (formats[String(value)] ?? 9) > year);
    if (isNewer || isRemark) {
      return undefined;
    }
    if (keyword === "pattern" && typeof value === "string") {
      return readable(value);
    }
    return keyword === "patternProperties" && isObject(value)
      ? Object.fromEntries(Object.entries(value).map(([pattern, inner]) => [readable(pattern), copy(inner, year)]))
      : inside(keyword, value, (inner) => copy(inner, year));
  });
}

/** Returns an equivalent schema whose validation time is, as far as possible, linear in the size of the value. */
function bounded(schema: unknown, withDuplicates: unknown[]): unknown {
  const node = mapped(schema, (keyword, value) => {
    const changed = inside(keyword, value, (inner) => bounded(inner, withDuplicates));
    return keyword === "properties" && isObject(changed) ? discriminatorsFirst(changed) : changed;
  });
  if (!isObject(node) || node["uniqueItems"] !== true) {
    return node;
  }
  const { uniqueItems: _, allOf, ...rest } = node;
  return { ...rest, allOf: [...(Array.isArray(allOf) ? allOf : []), uniqueItemsRule(withDuplicates)] };
}

/**
 * Moves `const` and `enum` properties to the front. The validator abandons a union branch at its first mismatch, so
 * this order avoids descending into the recursive properties of the wrong branch.
 */
function discriminatorsFirst(properties: JsonSchemaNode): JsonSchemaNode {
  const rank = (schema: unknown) => (isObject(schema) && ("const" in schema || "enum" in schema) ? 0 : 1);
  return Object.fromEntries(Object.entries(properties).sort(([, a], [, b]) => rank(a) - rank(b)));
}

/** Maps the members of a schema. A member is removed if `change` returns `undefined`. */
function mapped(schema: unknown, change: (keyword: string, value: unknown) => unknown): unknown {
  return isObject(schema)
    ? Object.fromEntries(
        Object.entries(schema).flatMap(([keyword, value]) => {
          const changed = change(keyword, value);
          return changed === undefined ? [] : [[keyword, changed]];
        }),
      )
    : schema;
}

/** Applies `change` to the subschemas in a keyword's value. */
export function inside(
  keyword: string,
  value: unknown,
  change: (schema: unknown, ...path: string[]) => unknown,
): unknown {
  if (data.includes(keyword)) {
    return value;
  }
  if (Array.isArray(value)) {
    return value.map((one, i) => change(one, keyword, String(i)));
  }
  return maps.includes(keyword) && isObject(value)
    ? Object.fromEntries(Object.entries(value).map(([name, one]) => [name, change(one, keyword, name)]))
    : change(value, keyword);
}

export function isObject(value: unknown): value is JsonSchemaNode {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** A `$dynamicAnchor`: its name, its enclosing schema resource (`$id`) and its location. */
interface Anchor {
  readonly name: unknown;
  readonly resource: unknown;
  readonly pointer: string;
}

/**
 * Replaces each `$dynamicRef` with a `$ref`. A dynamic reference resolves to the outermost schema in the dynamic scope
 * that has the anchor. The target is known statically if the root resource has the anchor, or if only one schema has
 * it. Otherwise this function throws, because the validator does not support targets that depend on the value.
 */
function withoutDynamicReferences(schema: unknown): unknown {
  const anchors: Anchor[] = [];
  let references = 0;
  const find = (one: unknown, resource: unknown, path: string[]): void => {
    if (!isObject(one)) {
      return;
    }
    const within = typeof one["$id"] === "string" ? one : resource;
    if (one["$dynamicAnchor"] !== undefined) {
      const pointer = path.map(
        (part) => `/${encodeURI(part.replace(/~/g, "~0").replace(/\//g, "~1")).replace(/#/g, "%23")}`,
      );
      anchors.push({ name: one["$dynamicAnchor"], resource: within, pointer: pointer.join("") });
    }
    references += one["$dynamicRef"] === undefined ? 0 : 1;
    for (const [keyword, value] of Object.entries(one)) {
      inside(keyword, value, (inner, ...more) => find(inner, within, [...path, ...more]));
    }
  };
  find(schema, schema, []);
  if (references === 0) {
    return schema;
  }

  // References in an embedded resource are relative to that resource, so only an absolute URL reaches the root.
  const root = new URL(String((schema as JsonSchemaNode)["$id"] ?? ""), "schema:/").href;
  const targetOf = (reference: string): string => {
    const name = reference.slice(reference.indexOf("#") + 1);
    const named = anchors.filter((anchor) => anchor.name === name);
    const target = named.find(({ resource }) => resource === schema) ?? named[0];
    if (named.length > 1 && target?.resource !== schema) {
      throw new TypeError(
        `"schema" has an ambiguous "$dynamicRef" ${JSON.stringify(reference)} with ${named.length} possible targets; only statically resolvable references are supported`,
      );
    }
    return target ? `${root}#${target.pointer}` : reference;
  };
  const resolved = (one: unknown): unknown => {
    if (!isObject(one) || typeof one["$dynamicRef"] !== "string") {
      return mapped(one, (keyword, value) => inside(keyword, value, resolved));
    }
    const { $dynamicRef, allOf, ...rest } = one;
    const all = [...(Array.isArray(allOf) ? allOf : []), { $ref: targetOf($dynamicRef) }];
    return resolved({ ...rest, allOf: all });
  };
  return { ...(resolved(schema) as JsonSchemaNode), $id: root };
}
