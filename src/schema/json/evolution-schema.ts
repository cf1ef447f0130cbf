import { isObject } from "../../lib/json.ts";
import { toValidatorInput } from "./definition.ts";
import { parseWithoutOutline } from "./outline-link.ts";
import { JsonReferences } from "./references.ts";

type Dictionary<T = unknown> = Readonly<Record<string, T>>;

/** The keywords of one schema, without combinators, normalized to draft 2020-12. */
export interface Constraints {
  readonly type?: string | readonly string[];
  readonly enum?: readonly unknown[];
  readonly properties?: Dictionary;
  readonly patternProperties?: Dictionary;
  readonly dependentSchemas?: Dictionary;
  readonly required?: readonly string[];
  readonly prefixItems?: readonly unknown[];
  readonly [keyword: string]: unknown;
}

/** One alternative of a schema, as a list of constraints. A value matches the alternative if it meets all of them. */
export type Alternative = readonly Constraints[];

/**
 * Maximum number of alternatives to expand a schema into. Each `anyOf` or `oneOf` multiplies the number of
 * alternatives.
 */
const maxAlternatives = 100;
/**
 * Maps each schema with a `$ref` to its target. `ignoresSiblings` is set for draft 7 and earlier, which ignore the
 * keywords next to `$ref`.
 */
const targets = new WeakMap<object, { schema: unknown; ignoresSiblings: boolean }>();

/** Parses a definition, and drops the keywords that its JSON Schema draft does not support. */
export function parseDefinition(text: string): unknown {
  let root = parseWithoutOutline(text);
  try {
    root = toValidatorInput(root).schema;
  } catch {
    // Brokers accept some patterns that JavaScript cannot parse. Such patterns are compared as text.
  }
  const ignoresSiblings = isObject(root) && /draft-0?[467]/.test(String(root["$schema"]));
  const references = new JsonReferences().add(root, "schema:/");
  for (const schema of references.baseUrls.keys()) {
    if (typeof schema["$ref"] === "string") {
      targets.set(schema, { schema: references.follow(schema).schema, ignoresSiblings });
    }
  }
  return root;
}

/** Resolves a schema that is only a reference. Returns any other schema unchanged. */
export function dereference(schema: unknown): unknown {
  const isBareReference = isObject(schema) && Object.keys(schema).every((keyword) => keyword.startsWith("$"));
  return (isBareReference ? targets.get(schema)?.schema : undefined) ?? schema;
}

/** Expands a schema into its alternatives. */
export function expandAlternatives(schema: unknown, ancestors: readonly unknown[] = []): Alternative[] {
  if (!isObject(schema) || ancestors.includes(schema)) {
    return schema === false ? [] : [[]];
  }
  const expand = (subschema: unknown) => expandAlternatives(subschema, [...ancestors, schema]);
  const target = targets.get(schema);
  if (target?.ignoresSiblings) {
    return expand(target.schema);
  }
  const { allOf = [], anyOf = [true], oneOf = [true], $ref: _, ...own } = schema as Dictionary<unknown[]>;
  return [expand(target?.schema), ...allOf.map(expand), anyOf.flatMap(expand), oneOf.flatMap(expand)]
    .reduce<Alternative[]>(
      (alternatives, branches) =>
        alternatives.length > 1 && branches.length > 1 && alternatives.length * branches.length > maxAlternatives
          ? alternatives
          : alternatives.flatMap((alternative) => branches.map((branch) => [...alternative, ...branch])),
      [normalizeKeywords(own)],
    )
    .map((alternative) => [...alternative, ...rewriteUnevaluated(schema, alternative, expand)]);
}

function normalizeKeywords({
  dependencies,
  dependentRequired,
  const: constant,
  unevaluatedItems: _,
  unevaluatedProperties: __,
  ...others
}: Constraints): Alternative {
  const keywords: Record<string, unknown> = { ...others };
  if (Array.isArray(keywords["items"])) {
    keywords["prefixItems"] = keywords["items"];
    keywords["items"] = keywords["additionalItems"];
  }
  for (const [limit, exclusive] of [
    ["minimum", "exclusiveMinimum"],
    ["maximum", "exclusiveMaximum"],
  ] as const) {
    if (keywords[exclusive] === true) {
      keywords[exclusive] = keywords[limit];
      keywords[limit] = undefined;
    }
  }
  const dependencyEntries = [dependencies, dependentRequired].flatMap((byName) => Object.entries(byName ?? {}));
  return [
    keywords,
    ...dependencyEntries.map(([name, dependency]) => ({
      dependentSchemas: { [name]: Array.isArray(dependency) ? { required: dependency } : dependency },
    })),
    ...(constant === undefined ? [] : [{ enum: [constant] }]),
  ];
}

/**
 * Rewrites `unevaluatedProperties` and `unevaluatedItems` as rules for the properties and items that are not listed.
 */
function rewriteUnevaluated(
  owner: Constraints,
  unconditional: Alternative,
  expand: (schema: unknown) => Alternative[],
): Alternative {
  const { unevaluatedProperties, unevaluatedItems } = owner;
  if (unevaluatedProperties === undefined && unevaluatedItems === undefined) {
    return [];
  }
  const conditional = unconditional
    .flatMap((constraints) => [
      constraints["if"],
      constraints["then"],
      constraints["else"],
      ...Object.values(constraints.dependentSchemas ?? {}),
    ])
    .flatMap(expand)
    .flat();
  const alternative = [...unconditional, ...conditional];
  const has = (keyword: string) => alternative.some((constraints) => constraints[keyword] !== undefined);
  const allowListed = (keyword: string) =>
    Object.fromEntries(
      alternative.flatMap((constraints) => Object.keys(constraints[keyword] ?? {})).map((name) => [name, true]),
    );
  const rules: Constraints[] = [];
  if (unevaluatedProperties !== undefined && !has("additionalProperties")) {
    rules.push({
      properties: allowListed("properties"),
      patternProperties: allowListed("patternProperties"),
      additionalProperties: unevaluatedProperties,
    });
  }
  if (unevaluatedItems !== undefined && !has("items")) {
    rules.push({
      prefixItems: Object.values(allowListed("prefixItems")),
      items: has("contains")
        ? anyOf(owner, [...valuesOf(alternative, "contains"), unevaluatedItems])
        : unevaluatedItems,
    });
  }
  return rules;
}

/** Collects the values of `keyword` from all constraints of a schema alternative. */
export function valuesOf<T = unknown>(alternative: Alternative, keyword: string): T[] {
  return alternative.map((constraints) => constraints[keyword] as T).filter((value) => value !== undefined);
}

/** Returns the subschemas that apply to the property `name`. */
export function schemasOf(
  { properties = {}, patternProperties = {}, additionalProperties }: Constraints,
  name: string,
): unknown[] {
  const byPattern = Object.entries(patternProperties).flatMap(([pattern, schema]) =>
    matches(pattern, name) ? [schema] : [],
  );
  const declared = Object.hasOwn(properties, name) ? [properties[name], ...byPattern] : byPattern;
  return declared.length > 0 || additionalProperties === undefined || additionalProperties === true
    ? declared
    : [additionalProperties];
}

export function matches(pattern: string, text: string): boolean {
  try {
    return new RegExp(pattern, "u").test(text);
  } catch {
    return false;
  }
}

const anyOfCache = new WeakMap<object, { anyOf: unknown[] }[]>();

/** Returns an `anyOf` schema. The same branches yield the same object, so that cycles can be detected by identity. */
export function anyOf(owner: object, branches: unknown[]): object {
  const cached = anyOfCache.get(owner) ?? [];
  const existing = cached.find(
    ({ anyOf }) => anyOf.length === branches.length && anyOf.every((branch, i) => branch === branches[i]),
  );
  const schema = existing ?? { anyOf: branches };
  anyOfCache.set(owner, existing ? cached : [...cached, schema]);
  return schema;
}
