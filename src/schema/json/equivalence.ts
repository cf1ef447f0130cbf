// Different releases of a library such as Zod generate different but equivalent JSON Schemas. This module normalizes
// schemas so that they can be compared.

import { withoutGeneratorQuirks } from "./generator-quirks.ts";
import { parseWithoutOutline } from "./outline-link.ts";

type Keywords = Record<string, unknown>;

const annotationKeywords = /^(title|description|default|examples|\$comment)$/;
const subschemaKeywords =
  /^(items|prefixItems|contains|additionalProperties|propertyNames|not|if|then|else|allOf|anyOf|oneOf|x-unenforced)$/;
const schemaMapKeywords = /^(properties|patternProperties|dependentSchemas|\$defs|definitions)$/;
const unorderedKeywords = /^(type|enum|required|allOf|anyOf|oneOf)$/;
/** Maps each keyword to the value that imposes no constraint, as normalized JSON. */
const neutralValues: Keywords = {
  $schema: '"https://json-schema.org/draft/2020-12/schema"',
  additionalProperties: "{}",
  items: "{}",
  prefixItems: "[]",
  properties: "{}",
  propertyNames: '{"type":["string"]}',
  required: "[]",
  minItems: "0",
  minLength: "0",
};

/**
 * Whether two schemas allow the same values. Returns `false` if that cannot be established. With `isZod`, what differs
 * between releases of Zod does not count.
 */
export function areEquivalent(a: string, b: string, isZod: boolean): boolean {
  const normalizeText = (text: string) => stringify(normalize(parseWithoutOutline(text)));
  // Normalizes twice, so that removing the quirks can only make more definitions equal.
  const toCanonicalText = (text: string) => normalizeText(isZod ? withoutGeneratorQuirks(normalizeText(text)) : text);
  try {
    // With `unevaluated*` keywords, even a subschema that allows every value affects the result, so do not normalize.
    return !(a + b).includes('"unevaluated') && toCanonicalText(a) === toCanonicalText(b);
  } catch {
    return false;
  }
}

const stringify = (value: unknown) => JSON.stringify(value);
const compareJson = (a: unknown, b: unknown) => (stringify(a) < stringify(b) ? -1 : 1);

function normalize(schema: unknown): unknown {
  if (Array.isArray(schema)) {
    return schema.map(normalize);
  }
  if (typeof schema !== "object" || schema === null) {
    return schema === true ? {} : schema;
  }
  const keywords: Keywords = {};
  for (const [name, value] of Object.entries(schema).filter(([name]) => !annotationKeywords.test(name))) {
    if (schemaMapKeywords.test(name)) {
      keywords[name] = Object.fromEntries(
        Object.keys(value)
          .sort()
          .map((key) => [key, normalize(value[key])]),
      );
    } else if (name === "const" && !("enum" in schema)) {
      keywords["enum"] = [value];
    } else {
      keywords[name] = subschemaKeywords.test(name) ? normalize(value) : value;
    }
  }
  if (/^(email|ipv6|cidrv6)$/.test(String(keywords["format"]))) {
    // Zod changes its email pattern between releases, and a definition registered by hand has Zod's own IP patterns.
    delete keywords["pattern"];
  }
  const branches = keywords["anyOf"] as Keywords[] | undefined;
  if (!("type" in keywords) && branches?.every((branch) => Object.keys(branch).join() === "type")) {
    keywords["type"] = branches.flatMap((branch) => branch["type"]);
    delete keywords["anyOf"];
  }
  const names = Object.keys(keywords).filter((name) => stringify(keywords[name]) !== neutralValues[name]);
  return Object.fromEntries(
    names
      .sort()
      .map((name) => [name, unorderedKeywords.test(name) ? [keywords[name]].flat().sort(compareJson) : keywords[name]]),
  );
}
