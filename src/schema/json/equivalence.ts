// Different releases of a library such as Zod generate different but equivalent JSON Schemas. This module normalizes
// schemas so that they can be compared.

type Keywords = Record<string, unknown>;

const remark = /^(title|description|default|examples|\$comment)$/;
const ofSchemas =
  /^(items|prefixItems|contains|additionalProperties|propertyNames|not|if|then|else|allOf|anyOf|oneOf)$/;
const ofNamedSchemas = /^(properties|patternProperties|dependentSchemas|\$defs|definitions)$/;
const unordered = /^(type|enum|required|allOf|anyOf|oneOf)$/;
/** Maps each keyword to the value that imposes no constraint, as normalized JSON. */
const neutral: Keywords = {
  $schema: '"https://json-schema.org/draft/2020-12/schema"',
  additionalProperties: "{}",
  items: "{}",
  properties: "{}",
  propertyNames: '{"type":["string"]}',
  required: "[]",
  minItems: "0",
  minLength: "0",
};

/** Whether two schemas allow the same values. Returns `false` if equivalence cannot be established. */
export function sameMeaning(a: string, b: string): boolean {
  try {
    // With `unevaluated*` keywords, even a subschema that allows every value affects the result, so do not normalize.
    return !(a + b).includes('"unevaluated') && textOf(normal(JSON.parse(a))) === textOf(normal(JSON.parse(b)));
  } catch {
    return false;
  }
}

const textOf = (value: unknown) => JSON.stringify(value);
const byText = (a: unknown, b: unknown) => (textOf(a) < textOf(b) ? -1 : 1);

function normal(schema: unknown): unknown {
  if (Array.isArray(schema)) {
    return schema.map(normal);
  }
  if (typeof schema !== "object" || schema === null) {
    return schema === true ? {} : schema;
  }
  const all: Keywords = {};
  for (const [name, value] of Object.entries(schema).filter(([name]) => !remark.test(name))) {
    if (ofNamedSchemas.test(name)) {
      all[name] = Object.fromEntries(
        Object.keys(value)
          .sort()
          .map((key) => [key, normal(value[key])]),
      );
    } else if (name === "const" && !("enum" in schema)) {
      all["enum"] = [value];
    } else {
      all[name] = ofSchemas.test(name) ? normal(value) : value;
    }
  }
  if (all["format"] === "email") {
    // Zod changes its email pattern between releases.
    delete all["pattern"];
  }
  const branches = all["anyOf"] as Keywords[] | undefined;
  if (!("type" in all) && branches?.every((one) => Object.keys(one).join() === "type")) {
    all["type"] = branches.flatMap((one) => one["type"]);
    delete all["anyOf"];
  }
  const names = Object.keys(all).filter((name) => textOf(all[name]) !== neutral[name]);
  return Object.fromEntries(
    names.sort().map((name) => [name, unordered.test(name) ? [all[name]].flat().sort(byText) : all[name]]),
  );
}
