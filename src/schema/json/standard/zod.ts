// Corrects Zod's JSON Schema where it is stricter than Zod. `_zod.def` is Zod's interface for library authors.

import {
  allowAstralLength,
  allowShortTuple,
  keepInputConstraints,
  makeOptional,
  type Normalization,
  type SchemaNode,
  stopEnforcing,
  unenforcedKeyword,
} from "./constraints.ts";
import { toPortablePattern } from "./portable-pattern.ts";
import { accepts, type StandardSchema, toJsonSchema } from "./standard-schema.ts";

interface ZodSchema extends StandardSchema {
  readonly _zod: { readonly def: Definition; readonly constr: new (definition: Definition) => ZodSchema };
}

interface ZodCheck {
  readonly _zod: {
    readonly def: CheckDefinition;
    readonly constr: new (definition: object) => ZodCheck;
    check(payload: { value: unknown; issues: unknown[] }): void;
  };
}

interface CheckDefinition {
  readonly check?: string;
  readonly format?: string;
  readonly pattern?: RegExp;
  /** The function of an `overwrite` check, such as `trim()`. */
  readonly tx?: unknown;
}

interface Definition extends CheckDefinition {
  readonly type: string;
  readonly coerce?: boolean;
  readonly checks?: readonly ZodCheck[];
  readonly in?: ZodSchema;
  readonly shape?: Readonly<Record<string, ZodSchema>>;
  readonly items?: readonly ZodSchema[];
  readonly valueType?: ZodSchema;
  readonly values?: readonly unknown[];
}

/** The formats that Zod checks with a parser, which accepts more than the pattern that it declares. */
const parsedFormats: readonly string[] = ["ipv6", "cidrv6"];

export const zodCorrections: object = {
  override: ({ zodSchema, jsonSchema }: { zodSchema: ZodSchema; jsonSchema: SchemaNode }) =>
    correctNode(zodSchema, jsonSchema),
};

function correctNode(schema: ZodSchema, node: SchemaNode): void {
  const { type, coerce, shape, items, valueType, values, in: input } = schema._zod.def;
  const isPreprocessed = input?._zod.def.type === "transform";
  // Zod converts a bigint literal to a number, but it is sent as a string.
  const hasBigint = values?.some((value) => typeof value === "bigint");
  if (type === "catch" || type === "success" || isPreprocessed || hasBigint) {
    stopEnforcing(node);
    return;
  }
  correctNormalization(schema, node);
  if (type === "string" || type === "template_literal") {
    correctPatterns(schema, node);
    correctLength(schema, node);
  } else if (shape) {
    makeOptional(node, (key) => mayBeAbsent(schema, shape[key]));
  } else if (items) {
    allowShortTuple(node, items, (item) => accepts(item, undefined));
  } else if (valueType) {
    makeOptional(node, () => accepts(valueType, undefined));
    correctKeyPatterns(node);
  }
  if (coerce && typeof node["type"] === "string") {
    const extraTypes = type === "number" ? [] : ["number", "object"];
    const types = [...new Set([node["type"], "string", "boolean", "null", "array", ...extraTypes])];
    // Registered versions have this form, and producers must recognize them.
    node["allOf"] = [{ type: types }, ...((node["allOf"] as unknown[] | undefined) ?? [])];
    node[unenforcedKeyword] = { type: node["type"] };
    delete node["type"];
  }
}

/** Zod releases differ on whether a property that accepts `undefined` can be absent. */
function mayBeAbsent({ _zod }: ZodSchema, field: ZodSchema | undefined): boolean {
  return (
    field !== undefined &&
    accepts(field, undefined) &&
    accepts(new _zod.constr({ type: "object", shape: { field } }), {})
  );
}

function correctNormalization({ _zod: { def, constr } }: ZodSchema, node: SchemaNode): void {
  const { type, checks = [] } = def;
  // The last check has nothing after it.
  const steps = [def, ...checks.map((check) => check._zod.def)].slice(0, -1).map(normalizationOf);
  const first = steps.findIndex((step) => step !== undefined);
  if (first >= 0 && type === "array") {
    delete node["minItems"];
    delete node["maxItems"];
  } else if (first >= 0 && (type === "string" || type === "number")) {
    const inputConstraints = toJsonSchema(new constr({ ...def, checks: checks.slice(0, first) })) ?? { type };
    keepInputConstraints(
      node,
      inputConstraints,
      steps.filter((step) => step !== undefined),
    );
  }
}

function normalizationOf({ check, format, tx }: CheckDefinition): Normalization | undefined {
  if (check !== "overwrite") {
    return format === "url" ? "trim" : undefined;
  }
  // Zod does not name these checks. An unrecognized function only leaves out more constraints.
  const [, , method] = /^\(?(\w+)\)?\s*=>\s*\1\.(trim|toLowerCase|toUpperCase)\(\)$/.exec(String(tx)) ?? [];
  return method === undefined ? "other" : method === "trim" ? "trim" : "case";
}

function correctPatterns({ _zod: { def } }: ZodSchema, node: SchemaNode): void {
  const checks: CheckDefinition[] = [def, ...(def.checks ?? []).map((check) => check._zod.def)];
  const toPortable = (source: string) => {
    const { format = "", pattern = { source, flags: "" } } =
      checks.find((check) => check.pattern?.source === source) ??
      checks.find((check) => check.pattern && hasLostFlags(check.pattern, source)) ??
      {};
    return parsedFormats.includes(format) ? undefined : toPortablePattern(pattern);
  };
  if (typeof node["pattern"] === "string") {
    node["pattern"] = toPortable(node["pattern"]);
  }
  if (Array.isArray(node["allOf"])) {
    node["allOf"] = node["allOf"].map((part) => ({ ...part, pattern: part.pattern && toPortable(part.pattern) }));
  }
}

/** Zod 4.7 and later write a pattern that ignores case with both cases of each letter, but drop the flags `m` and `s`. */
function hasLostFlags(pattern: RegExp, source: string): boolean {
  const { flags } = pattern;
  return /i.*[ms]/.test(flags) && toPortablePattern({ source, flags }) === toPortablePattern(pattern);
}

/** A rewritten key pattern could match more keys, and so constrain more values. */
function correctKeyPatterns(node: SchemaNode): void {
  if (
    Object.keys(node["patternProperties"] ?? {}).some((source) => toPortablePattern({ source, flags: "" }) !== source)
  ) {
    delete node["patternProperties"];
  }
}

/** Earlier Zod releases count an astral character as two. */
function correctLength({ _zod: { def } }: ZodSchema, node: SchemaNode): void {
  const check = def.checks?.find(({ _zod }) => _zod.def.check === "min_length" || _zod.def.check === "length_equals");
  if (check) {
    const payload = { value: "😀", issues: [] };
    new check._zod.constr({ ...check._zod.def, minimum: 2, length: 2 })._zod.check(payload);
    if (payload.issues.length === 0) {
      allowAstralLength(node);
    }
  }
}
