// Generates Zod, Valibot and ArkType schemas, each with values that it is likely to accept.
import { toStandardJsonSchema } from "@valibot/to-json-schema";
import { type } from "arktype";
import * as fc from "fast-check";
import * as v from "valibot";
import { z } from "zod";
import type { StandardSchema } from "../../../src/entries/main.ts";

export interface GeneratedSchema {
  /** An expression for the schema, which makes a counterexample readable. */
  source: string;
  values: fc.Arbitrary<unknown>;
}

const strings = fc.constantFrom(
  "abc",
  "ABC",
  " abc ",
  "",
  "😀",
  "😀a",
  "a-b.c",
  "12",
  "a\nb",
  "2026-07-01T10:00:00.000Z",
);
const numbers = fc.constantFrom(0, 1, -3, 12.5, 0.1 + 0.2, Number.NaN, Number.POSITIVE_INFINITY);
const dates = fc.constantFrom(0, 1_782_900_000_123, Number.NaN).map((ms) => new Date(ms));
const bigints = fc.constantFrom(0n, 12n, 2n ** 70n);
const scalars = fc.oneof(strings, numbers, dates, bigints, fc.constantFrom(null, true));

type Shape = (a: fc.Arbitrary<unknown>, b: fc.Arbitrary<unknown>) => fc.Arbitrary<unknown>;
const object: Shape = (a, b) => fc.oneof(fc.record({ a, b }), fc.record({ a, b }, { requiredKeys: [] }));
const array: Shape = (a) => fc.array(a, { maxLength: 2 });
const tuple: Shape = (a, b) => fc.oneof(fc.tuple(a, b), fc.tuple(a));
const record: Shape = (a) => fc.record({ key: a });
const either: Shape = (a, b) => fc.oneof(a, b);
const tagged: Shape = (a, b) => fc.oneof(fc.record({ k: fc.constant(1), a }), fc.record({ k: fc.constant(2), a: b }));
const loose: Shape = (a) => fc.oneof(a, a, scalars);

interface Grammar {
  leaves: [values: fc.Arbitrary<unknown>, ...sources: string[]][];
  /** `$a` and `$b` stand for the nested schemas. */
  containers: [shape: Shape, ...sources: string[]][];
}

export const grammars: Record<string, Grammar> = {
  zod: {
    leaves: [
      [
        strings,
        "z.string()",
        "z.string().min(2)",
        "z.string().trim().length(3)",
        "z.string().max(5).trim().min(1).max(3)",
      ],
      [
        strings,
        "z.string().regex(/^[a-z]+$/i)",
        "z.string().regex(/^[\\w-.]+$/)",
        "z.string().regex(/^.{3}$/s)",
        "z.string().toLowerCase().regex(/^[a-z]+$/)",
      ],
      [numbers, "z.number()", "z.int().min(0)", "z.number().multipleOf(0.1)", "z.nan()"],
      [dates, "z.date()", "z.coerce.date()", "z.date().transform(Number)", "z.iso.datetime()"],
      [bigints, "z.bigint()", "z.coerce.bigint()", "z.literal(12n)"],
      [
        scalars,
        "z.coerce.number()",
        "z.coerce.number().int().min(1)",
        "z.coerce.boolean()",
        "z.preprocess(Number, z.number())",
      ],
    ],
    containers: [
      [
        object,
        "z.object({ a: $a, b: $b })",
        "z.strictObject({ a: $a, b: $b.optional() })",
        "z.object({ a: $a, b: $b }).transform(({ a }) => ({ moved: a }))",
      ],
      [array, "z.array($a)"],
      [tuple, "z.tuple([$a, $b])"],
      [record, "z.record(z.string(), $a)"],
      [either, "z.union([$a, $b])", "z.xor([$a, $b])"],
      [
        tagged,
        "z.discriminatedUnion('k', [z.object({ k: z.literal(1), a: $a }), z.object({ k: z.literal(2), a: $b })])",
      ],
      [loose, "$a.nullable()", "$a.catch(false)", "$a.describe('text')", "$a.readonly()"],
    ],
  },
  valibot: {
    leaves: [
      [strings, "v.string()", "v.pipe(v.string(), v.minLength(2))", "v.pipe(v.string(), v.trim(), v.length(3))"],
      [
        strings,
        "v.pipe(v.string(), v.regex(/^[a-z]+$/i))",
        "v.pipe(v.string(), v.regex(/^[\\w-.]+$/))",
        "v.pipe(v.string(), v.toUpperCase(), v.value('ABC'))",
      ],
      [numbers, "v.number()", "v.pipe(v.number(), v.toMinValue(0), v.minValue(0))", "v.nan()"],
      [dates, "v.date()", "v.pipe(v.date(), v.transform(Number))", "v.pipe(v.string(), v.isoTimestamp())"],
      [bigints, "v.bigint()"],
      [scalars, "v.pipe(v.unknown(), v.transform(Number), v.number())"],
    ],
    containers: [
      [object, "v.object({ a: $a, b: $b })", "v.strictObject({ a: $a, b: v.optional($b) })"],
      [array, "v.array($a)"],
      [tuple, "v.tuple([$a, v.optional($b)])"],
      [record, "v.record(v.string(), $a)"],
      [either, "v.union([$a, $b])"],
      [tagged, "v.variant('k', [v.object({ k: v.literal(1), a: $a }), v.object({ k: v.number(), a: $b })])"],
      [loose, "v.nullable($a)", "v.fallback($a, false)"],
    ],
  },
  arktype: {
    leaves: [
      [strings, "type('string')", "type('string >= 2')", "type(/^[a-z]+$/i)", "type(/^[\\w-.]+$/)", "type(/^..$/)"],
      [numbers, "type('number')", "type('number.integer >= 0')", "type('number.NaN')"],
      [dates, "type('Date')", "type('Date').describe('a time')", "type('string.date.iso')"],
      [bigints, "type('bigint')"],
    ],
    containers: [
      [object, "type({ a: $a, b: $b })", "type({ a: $a, 'b?': $b })"],
      [array, "$a.array()"],
      [tuple, "type([$a, $b])"],
      [either, "$a.or($b)"],
      [tagged, "type({ k: '1', a: $a }).or({ k: '2', a: $b })"],
      [loose, "$a.or('null')"],
    ],
  },
};

const extra = fc.constant("EXTRA");
const row: Shape = (a, b) => fc.record({ a, b, key: strings, extra }, { requiredKeys: ["a", "b", "key"] });
const rows: Shape = (a, b) => fc.array(row(a, b), { maxLength: 2 });
const pair: Shape = (a, b) => fc.tuple(a, b);
// `b` is declared only by the other branch.
const taggedRow: Shape = (a, b) =>
  fc.oneof(fc.record({ k: fc.constant(1), a, b: extra }), fc.record({ k: fc.constant(2), a: extra, b }));
const same: Shape = (a) => a;
const partialRow: Shape = (a, b) => fc.record({ a, b, extra }, { requiredKeys: ["a"] });
const exactRow: Shape = (a, b) => fc.record({ a, b }, { requiredKeys: ["a"] });
// Lacks the required `b`, so a fallback replaces it.
const invalidRow: Shape = () => fc.record({ key: strings, extra });

/** Schemas that accept their values, in which each member that may be stripped is `"EXTRA"`. */
export const grammarsWithExtras: Record<string, Grammar> = {
  zod: {
    leaves: [
      [strings, "z.string()", "z.string().transform((text) => text.padEnd(5, '!'))"],
      [fc.record({ extra }), "z.unknown()", "z.object({})"],
    ],
    containers: [
      [
        row,
        "z.object({ a: $a, b: $b })",
        "z.looseObject({ a: $a, b: $b })",
        "z.object({ a: $a, b: $b }).transform(({ a, b }) => ({ moved: [a, b] }))",
        "z.object({ a: $a, b: $b, extra: z.string().optional() }).transform(({ extra, ...row }) => row)",
        "z.object({ a: $a }).and(z.object({ b: $b }))",
        "z.looseObject({}).pipe(z.object({ a: $a, b: $b }))",
        "z.preprocess((row) => ({ ...row, c: row?.key }), z.object({ a: $a, b: $b, c: z.string() }))",
      ],
      [
        partialRow,
        "z.object({ a: $a, b: $b.optional(), c: z.string().default('c') })",
        "z.object({ a: $a, b: $b.optional(), c: z.object({ d: z.int().default(1) }).prefault({}) })",
        "z.union([z.strictObject({ a: z.null() }), z.object({ a: $a, b: $b.nonoptional() }), z.object({ a: $a })])",
      ],
      [exactRow, "z.strictObject({ a: $a, b: $b.optional() })"],
      [
        invalidRow,
        "z.object({ b: z.int() }).catch({ b: 0 })",
        "z.object({ b: z.int() }).transform(({ b }) => b).catch(({ input }) => input?.key ?? 0)",
      ],
      [rows, "z.array(z.object({ a: $a, b: $b }))"],
      [pair, "z.tuple([$a, $b])"],
      [record, "z.record(z.string(), $a)", "z.object({}).catchall($a)"],
      [
        taggedRow,
        "z.discriminatedUnion('k', [z.object({ k: z.literal(1), a: $a }), z.object({ k: z.literal(2), b: $b })])",
        "z.union([z.object({ k: z.literal(1), a: $a }), z.object({ k: z.literal(2), b: $b })])",
      ],
      [same, "$a.nullable()", "$a.catch(false)", "$a.readonly()", "z.lazy(() => $a)", "z.preprocess((x) => x, $a)"],
    ],
  },
  valibot: {
    leaves: [
      [strings, "v.string()", "v.pipe(v.string(), v.transform((text) => text.padEnd(5, '!')))"],
      [fc.record({ extra }), "v.unknown()", "v.object({})"],
    ],
    containers: [
      [
        row,
        "v.object({ a: $a, b: $b })",
        "v.looseObject({ a: $a, b: $b })",
        "v.pipe(v.object({ a: $a, b: $b }), v.transform(({ a, b }) => ({ moved: [a, b] })))",
        "v.intersect([v.object({ a: $a }), v.object({ b: $b })])",
        "v.pipe(v.looseObject({}), v.object({ a: $a, b: $b }))",
        "v.pipe(v.unknown(), v.transform((row) => ({ ...row, c: row?.key })), v.object({ a: $a, b: $b, c: v.string() }))",
      ],
      [
        partialRow,
        "v.object({ a: $a, b: v.optional($b), c: v.optional(v.string(), 'c') })",
        "v.union([v.strictObject({ a: v.null() }), v.object({ a: $a, b: $b }), v.object({ a: $a })])",
      ],
      [exactRow, "v.strictObject({ a: $a, b: v.optional($b) })"],
      [
        invalidRow,
        "v.fallback(v.object({ b: v.number() }), { b: 0 })",
        // Not at the top, because Valibot hides a fallback that another one wraps directly.
        "v.nullable(v.fallback(v.object({ b: v.number() }), (data) => data?.issues?.[0].path?.[0].input.key ?? 0))",
      ],
      [rows, "v.array(v.object({ a: $a, b: $b }))"],
      [pair, "v.tuple([$a, $b])"],
      [record, "v.record(v.string(), $a)", "v.objectWithRest({}, $a)"],
      [taggedRow, "v.variant('k', [v.object({ k: v.literal(1), a: $a }), v.object({ k: v.literal(2), b: $b })])"],
      [same, "v.nullable($a)", "v.fallback($a, false)", "v.lazy(() => $a)"],
    ],
  },
  arktype: {
    leaves: [
      [strings, "type('string')", "type('string').pipe((text) => text.padEnd(5, '!'))"],
      [fc.record({ extra }), "type('unknown')", "type({ '+': 'delete', 'c?': 'string' })"],
    ],
    containers: [
      [
        row,
        "type({ '+': 'delete', a: $a, b: $b })",
        "type({ a: $a, b: $b })",
        "type({ '+': 'delete', a: $a, b: $b }).pipe(({ a, b }) => ({ moved: [a, b] }))",
        "type('object').pipe((x) => x, type({ '+': 'delete', a: $a, b: $b }))",
      ],
      [partialRow, "type({ '+': 'delete', a: $a, 'b?': $b, c: 'string = \"c\"' })"],
      [exactRow, "type({ '+': 'reject', a: $a, 'b?': $b })"],
      [rows, "type({ '+': 'delete', a: $a, b: $b }).array()"],
      [pair, "type([$a, $b])"],
      [record, "type({ '[string]': $a })"],
      [taggedRow, "type({ '+': 'delete', k: '1', a: $a }).or({ '+': 'delete', k: '2', b: $b })"],
    ],
  },
};

export function schemasOf(grammar: Grammar, depth = 3): fc.Arbitrary<GeneratedSchema> {
  const leaf = fc.constantFrom(
    ...grammar.leaves.flatMap(([values, ...sources]) => sources.map((source) => ({ source, values }))),
  );
  if (depth === 0) {
    return leaf;
  }
  const inner = schemasOf(grammar, depth - 1);
  const container = fc.constantFrom(
    ...grammar.containers.flatMap(([shape, ...sources]) => sources.map((source) => ({ source, shape }))),
  );
  const nested = fc.tuple(container, inner, inner).map(([{ source, shape }, a, b]) => ({
    source: source.replace(/\$[ab]/g, (name) => (name === "$a" ? a : b).source),
    values: shape(a.values, b.values),
  }));
  return fc.oneof(leaf, nested, nested);
}

export function build(source: string, isWrapped = true): StandardSchema {
  const schema = new Function("z", "v", "type", `return ${source}`)(z, v, type);
  return isWrapped && source.startsWith("v.") ? toStandardJsonSchema(schema) : schema;
}
