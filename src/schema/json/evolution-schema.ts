import { forValidator, isObject } from "./definition.ts";
import { JsonReferences } from "./references.ts";

type Named<T = unknown> = Readonly<Record<string, T>>;

/** The keywords of one schema, without combinators, normalized to draft 2020-12. */
export interface Constraints {
  readonly type?: string | readonly string[];
  readonly enum?: readonly unknown[];
  readonly properties?: Named;
  readonly patternProperties?: Named;
  readonly dependentSchemas?: Named;
  readonly required?: readonly string[];
  readonly prefixItems?: readonly unknown[];
  readonly [keyword: string]: unknown;
}

/** One alternative of a schema, as a list of constraints. A value matches the alternative if it meets all of them. */
export type Form = readonly Constraints[];

/**
 * Maximum number of alternatives to expand a schema into. Each `anyOf` or `oneOf` multiplies the number of
 * alternatives.
 */
const maxForms = 100;
/**
 * Maps each schema with a `$ref` to its target. `isAlone` is set for draft 7 and earlier, which ignore the keywords
 * next to `$ref`.
 */
const targets = new WeakMap<object, { schema: unknown; isAlone: boolean }>();

/** Parses a definition, and drops the keywords that its JSON Schema draft does not support. */
export function schemaIn(text: string): unknown {
  let root: unknown = JSON.parse(text);
  try {
    root = forValidator(root).schema;
  } catch {
    // Brokers accept some patterns that JavaScript cannot parse. Such patterns are compared as text.
  }
  const isAlone = isObject(root) && /draft-0?[467]/.test(String(root["$schema"]));
  const references = new JsonReferences().add(root, "schema:/");
  for (const schema of references.bases.keys()) {
    if (typeof schema["$ref"] === "string") {
      targets.set(schema, { schema: references.follow(schema).schema, isAlone });
    }
  }
  return root;
}

/** Resolves a schema that is only a reference. Returns any other schema unchanged. */
export function referred(schema: unknown): unknown {
  const isMere = isObject(schema) && Object.keys(schema).every((keyword) => keyword.startsWith("$"));
  return (isMere ? targets.get(schema)?.schema : undefined) ?? schema;
}

/** Expands a schema into its alternatives. */
export function formsOf(schema: unknown, within: readonly unknown[] = []): Form[] {
  if (!isObject(schema) || within.includes(schema)) {
    return schema === false ? [] : [[]];
  }
  const inner = (one: unknown) => formsOf(one, [...within, schema]);
  const target = targets.get(schema);
  if (target?.isAlone) {
    return inner(target.schema);
  }
  const { allOf = [], anyOf = [true], oneOf = [true], $ref: _, ...own } = schema as Named<unknown[]>;
  return [inner(target?.schema), ...allOf.map(inner), anyOf.flatMap(inner), oneOf.flatMap(inner)]
    .reduce<Form[]>(
      (forms, part) =>
        forms.length > 1 && part.length > 1 && forms.length * part.length > maxForms
          ? forms
          : forms.flatMap((form) => part.map((one) => [...form, ...one])),
      [modern(own)],
    )
    .map((form) => [...form, ...unevaluated(schema, form, inner)]);
}

function modern({
  dependencies,
  dependentRequired,
  const: only,
  unevaluatedItems: _,
  unevaluatedProperties: __,
  ...others
}: Constraints): Form {
  const own: Record<string, unknown> = { ...others };
  if (Array.isArray(own["items"])) {
    own["prefixItems"] = own["items"];
    own["items"] = own["additionalItems"];
  }
  for (const [limit, exclusive] of [
    ["minimum", "exclusiveMinimum"],
    ["maximum", "exclusiveMaximum"],
  ] as const) {
    if (own[exclusive] === true) {
      own[exclusive] = own[limit];
      own[limit] = undefined;
    }
  }
  const dependent = [dependencies, dependentRequired].flatMap((all) => Object.entries(all ?? {}));
  return [
    own,
    ...dependent.map(([name, one]) => ({ dependentSchemas: { [name]: Array.isArray(one) ? { required: one } : one } })),
    ...(only === undefined ? [] : [{ enum: [only] }]),
  ];
}

/**
 * Rewrites `unevaluatedProperties` and `unevaluatedItems` as rules for the properties and items that are not listed.
 */
function unevaluated(owner: Constraints, certain: Form, inner: (schema: unknown) => Form[]): Form {
  const { unevaluatedProperties, unevaluatedItems } = owner;
  if (unevaluatedProperties === undefined && unevaluatedItems === undefined) {
    return [];
  }
  const conditional = certain
    .flatMap((one) => [one["if"], one["then"], one["else"], ...Object.values(one.dependentSchemas ?? {})])
    .flatMap(inner)
    .flat();
  const form = [...certain, ...conditional];
  const has = (keyword: string) => form.some((one) => one[keyword] !== undefined);
  const named = (keyword: string) =>
    Object.fromEntries(form.flatMap((one) => Object.keys(one[keyword] ?? {})).map((name) => [name, true]));
  const rules: Constraints[] = [];
  if (unevaluatedProperties !== undefined && !has("additionalProperties")) {
    rules.push({
      properties: named("properties"),
      patternProperties: named("patternProperties"),
      additionalProperties: unevaluatedProperties,
    });
  }
  if (unevaluatedItems !== undefined && !has("items")) {
    rules.push({
      prefixItems: Object.values(named("prefixItems")),
      items: has("contains") ? anyOf(owner, [...valuesOf(form, "contains"), unevaluatedItems]) : unevaluatedItems,
    });
  }
  return rules;
}

/** Collects the values of `keyword` from all constraints of a schema alternative. */
export function valuesOf<T = unknown>(form: Form, keyword: string): T[] {
  return form.map((one) => one[keyword] as T).filter((value) => value !== undefined);
}

export function matches(pattern: string, text: string): boolean {
  try {
    return new RegExp(pattern, "u").test(text);
  } catch {
    return false;
  }
}

const choices = new WeakMap<object, { anyOf: unknown[] }[]>();

/** Returns an `anyOf` schema. The same branches yield the same object, so that cycles can be detected by identity. */
export function anyOf(owner: object, branches: unknown[]): object {
  const known = choices.get(owner) ?? [];
  const same = known.find(
    ({ anyOf }) => anyOf.length === branches.length && anyOf.every((one, i) => one === branches[i]),
  );
  const choice = same ?? { anyOf: branches };
  choices.set(owner, same ? known : [...known, choice]);
  return choice;
}
