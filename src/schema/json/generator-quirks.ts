// Releases of a schema library generate different JSON Schemas from the same source. Producers and strict registrations
// remove those differences, so that an update of the library is not taken for a change.

import { isObject } from "../../lib/json.ts";
import type { Comparator } from "../definitions.ts";
import { mapSubschemas } from "./definition.ts";
import { matches } from "./evolution-schema.ts";
import { parseWithoutOutline } from "./outline-link.ts";
import type { SchemaNode } from "./standard/constraints.ts";
import { astralCharacter, withCanonicalClasses } from "./standard/portable-pattern.ts";

/**
 * The formats whose pattern depends on the release or options of Zod or ArkType, each with fragments that identify their
 * patterns. Any other pattern is the application's, and editing it is a change.
 */
const signatures: Readonly<Record<string, readonly string[]>> = {
  base64url: ["^[A-Za-z0-9_-]*$", "(?:[A-Za-z0-9_-]{2,3})?$"],
  cuid: ["^[cC]["],
  "date-time": ["2[0-8])))T(?:"],
  e164: ["^\\+(?:[0-9]){6,14}", "^\\+[1-9]\\d{6,14}"],
  email: ["[A-Za-z0-9_+-]@(", "^[\\w%+.-]+@[\\d.A-Za-z-]+\\.", "^[\\w%'+-]+(?:\\.[\\w%'+-]+)*@[\\dA-Za-z]+(?:"],
  emoji: ["\\p{Emoji_Component}"],
  ipv4: ["^((?:[0-9]|[1-9][0-9]|1[0-9][0-9]|", "^((?:(?:[1-9]|1\\d|2[0-4])?\\d|"],
  ipv6: ["^((?:(?:[0-9a-fA-F]{1,4}):){7}", "^(?:(?:(?:[\\dA-Fa-f]{1,4}:){6}|"],
  time: ["(?::[0-5]\\d(?:\\.\\d+)?)?$", ":[0-5]\\d\\.\\d{"],
  ulid: ["[0-9A-HJKMNP-TV-Za-hjkmnp-tv-z]"],
  uuid: ["^([0-9a-fA-F]{8}-[0-9a-fA-F]{4}-", "[\\da-f]{4}-[1-8][\\da-f]{3}-", "[\\dA-Fa-f]{3}-[89ABab]"],
};
/**
 * Zod omits `format` if the string has other checks or options. These patterns must then also start like Zod's, because
 * an application's pattern or template can contain a signature.
 */
const implicitFormats: Readonly<Record<string, readonly string[]>> = {
  "date-time": ["^(?:(?:\\d\\d[2468][048]|"],
  email: ["^(?!\\.)(?!.*\\.\\.)([A-Za-z0-9_'+", "^(?:[A-Za-z0-9_'+"],
};

/**
 * Values that tell the options of a format apart, such as `offset`. No release has changed which of them it accepts. A
 * pattern that accepts none is the application's.
 */
const variants: Readonly<Record<string, readonly string[]>> = {
  "date-time": ["Z", ".000Z", "+01:00", ".000+01:00", ""].map((end) => `2026-01-01T00:00:00${end}`),
  email: ["ada@example.com", "Ada.L1@example.org", "jörg@example.com", "root@localhost"],
  time: ["00:00:00", "00:00:00.000"],
  uuid: ["0", "4", "7"].map((version) => `00000000-0000-${version}000-8000-000000000001`),
};

/** Parts of patterns that have no `format` to identify them, as the current and earlier releases write them. */
const respellings: readonly (readonly [current: string, earlier: string])[] = [
  // Zod's greatest UUID can be part of any pattern, such as a template.
  ["[fF]{8}-[fF]{4}-[fF]{4}-[fF]{4}-[fF]{12}", "ffffffff-ffff-ffff-ffff-ffffffffffff"],
  // Valibot's `hexadecimal`, `octal` and `ulid`.
  ["^(?:0[hHxX])?", "^(?:0[hx])?"],
  ["^(?:0[oO])?", "^(?:0o)?"],
  ["^[0-7][\\\\da-hjkmnp-tv-zA-HJKMNP-TV-Z]{25}$", "^[\\\\da-hjkmnp-tv-zA-HJKMNP-TV-Z]{26}$"],
];

/** Returns a definition that is only good for comparing it with another result of this function. */
export function withoutGeneratorQuirks(definition: string): string {
  const root = parseWithoutOutline(
    respellings.reduce((text, [current, earlier]) => text.replaceAll(current, earlier), definition),
  );
  return JSON.stringify(normalize(root, /draft-0?[467]/.test(String(Object(root).$schema))));
}

/** Wraps a comparison of definitions. The originals count too, because a normalized pattern matches no `enum` value. */
export function ignoringGeneratorQuirks(compare: Comparator): Comparator {
  return (reader, writer) => {
    const original = compare(reader, writer);
    const normalized =
      original.length > 0 ? compare(withoutGeneratorQuirks(reader), withoutGeneratorQuirks(writer)) : original;
    return normalized.length < original.length ? normalized : original;
  };
}

function normalize(schema: unknown, assertsFormats: boolean): unknown {
  if (!isObject(schema)) {
    return schema;
  }
  const node: SchemaNode = {};
  for (const [keyword, value] of Object.entries(schema)) {
    node[keyword] = mapSubschemas(keyword, value, (subschema) => normalize(subschema, assertsFormats));
  }
  normalizePattern(node);
  if (typeof node["pattern"] === "string") {
    node["pattern"] = withCanonicalClasses(node["pattern"]);
  }
  // Releases disagree about which of a string's checks names its format.
  if (!assertsFormats && [node, node["allOf"]].flat().some((part) => Object(part).pattern !== undefined)) {
    delete node["format"];
  }
  normalizeMinLength(node);
  normalizeUuidUnion(node);
  normalizeTuple(node);
  return node;
}

/** Replaces the pattern of a format with labels: one for the format, and one for each variant that it rejects. */
function normalizePattern(node: SchemaNode): void {
  const { pattern, format: declared, allOf = [] } = node;
  if (typeof pattern !== "string" || !Array.isArray(allOf)) {
    return;
  }
  // A pattern that accepts any text leaves the rule to `format`, and does not show which variants were sent.
  const isVague = /^\^?\.[*+]\$?$/.test(pattern);
  const hasSignature = (name: string) => signatures[name]?.some((fragment) => pattern.includes(fragment));
  const isImplied = (name: string) => implicitFormats[name]?.some((start) => pattern.startsWith(start));
  const format =
    Object.keys(implicitFormats).find((name) => isImplied(name) && hasSignature(name)) ??
    Object.keys(signatures).find((name) => name === declared && (isVague || hasSignature(name)));
  const known = variants[format ?? ""];
  if (format === undefined || known?.every((value) => !matches(pattern, value))) {
    return;
  }
  const rejected = known?.filter((value) => isVague || !matches(pattern, value)) ?? [];
  node["pattern"] = `^format ${format}$`;
  node["allOf"] = [...allOf, ...rejected.map((value) => ({ pattern: `^not ${value}$` }))];
}

/** Undoes `allowAstralLength`, which only Zod 4.4 and earlier need. */
function normalizeMinLength(node: SchemaNode): void {
  const { anyOf } = node;
  if (Array.isArray(anyOf) && anyOf.length === 2 && anyOf[1]?.pattern === astralCharacter && anyOf[0]?.minLength) {
    node["minLength"] = anyOf[0].minLength;
    delete node["anyOf"];
  }
}

/** ArkType 2 lists the least and the greatest UUID beside its pattern. */
function normalizeUuidUnion(node: SchemaNode): void {
  if (Array.isArray(node["anyOf"]) && node["anyOf"].some((branch) => branch?.pattern === "^format uuid$")) {
    node["anyOf"] = node["anyOf"].filter((branch) => !(branch?.format === "uuid" && branch.const));
  }
}

/** Zod 4.4 and earlier omit the length of a tuple. */
function normalizeTuple(node: SchemaNode): void {
  const { prefixItems } = node;
  if (Array.isArray(prefixItems) && !["items", "minItems", "maxItems"].some((keyword) => keyword in node)) {
    Object.assign(node, { items: false, minItems: prefixItems.length, maxItems: prefixItems.length });
  }
}
