// The keywords of all supported drafts that affect validation, apart from references.

/** The keywords that apply subschemas. */
// biome-ignore format: a list of words
export const applicators: ReadonlySet<string> = new Set([
  "properties", "patternProperties", "additionalProperties", "unevaluatedProperties", "propertyNames", "dependencies",
  "dependentSchemas", "items", "prefixItems", "additionalItems", "unevaluatedItems", "contains", "allOf", "anyOf",
  "oneOf", "not", "if", "then", "else",
]);

/** The keywords that test the value itself. */
// biome-ignore format: a list of words
export const assertions: ReadonlySet<string> = new Set([
  "type", "const", "enum", "required", "dependentRequired", "minProperties", "maxProperties", "minItems", "maxItems",
  "uniqueItems", "minContains", "maxContains", "minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum",
  "multipleOf", "minLength", "maxLength", "pattern", "format",
]);

/** The keywords that hold subschemas for references. */
export const definitionKeywords: ReadonlySet<string> = new Set(["$defs", "definitions"]);
