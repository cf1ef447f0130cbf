import { toStandardJsonSchema } from "@valibot/to-json-schema";
import { type } from "arktype";
import * as v from "valibot";
import { describe, expect, test, vi } from "vitest";
import { z } from "zod";
import { jsonSchemaColumnTypes } from "../../../src/cli/produce/json-schema-columns.ts";
import { json, type StandardSchema } from "../../../src/entries/main.ts";

const at = new Date("2026-07-01T10:00:00Z");
const big = 2n ** 70n;
const zod = (field: z.ZodType) => () => z.object({ field });
const valibot = (field: v.GenericSchema) => () => toStandardJsonSchema(v.object({ field }));
const arktype = (field: unknown) => () => type.raw({ field }) as StandardSchema;
const schemaOf = (create: () => StandardSchema) => json("s", { schema: create() });
const utf8 = (value: unknown) => new TextEncoder().encode(JSON.stringify(value));

test.each<[string, () => StandardSchema, unknown, unknown]>([
  ["z.coerce.date", zod(z.coerce.date()), at, at],
  ["z.date", zod(z.array(z.date().nullable())), [at, null, at], [at, null, at]],
  ["z.date in a union", zod(z.union([z.number(), z.object({ at: z.date() })])), { at }, { at }],
  ["z.coerce.bigint with a string", zod(z.coerce.bigint()), "1299", 1299n],
  ["z.coerce.bigint with a bigint", zod(z.coerce.bigint().min(1n)), big, big],
  ["z.bigint", zod(z.bigint()), big, big],
  ["z.coerce.number", zod(z.coerce.number()), 5, 5],
  ["z.custom", zod(z.custom((value) => value === "a")), "a", "a"],
  ["z.trim and refine", zod(z.string().trim().refine(Boolean)), " a ", "a"],
  ["z.preprocess", zod(z.preprocess(String, z.string())), 5, "5"],
  ["z.pipe", zod(z.string().transform(Number).pipe(z.int())), "5", 5],
  ["z.codec", zod(z.codec(z.string(), z.number(), { decode: Number, encode: String })), "5", 5],
  ["z.default", zod(z.coerce.bigint().default(5n)), undefined, 5n],
  ["z.catch", zod(z.string().catch("none")), 5, "none"],
  ["z.readonly", zod(z.object({ tags: z.array(z.string()).default([]) }).readonly()), {}, { tags: [] }],
  ["z.record", zod(z.record(z.string(), z.iso.datetime())), { a: at }, { a: at.toJSON() }],
  [
    "z.discriminatedUnion",
    zod(z.discriminatedUnion("k", [z.object({ k: z.literal(1), at: z.date() })])),
    { k: 1, at },
    { k: 1, at },
  ],
  ["z.undefined", zod(z.undefined().optional()), undefined, undefined],
  ["v.trim and toLowerCase", valibot(v.pipe(v.string(), v.trim(), v.toLowerCase(), v.email())), " A@b.de", "a@b.de"],
  [
    "v.check",
    valibot(
      v.pipe(
        v.string(),
        v.check((text) => text !== ""),
      ),
    ),
    "a",
    "a",
  ],
  ["v.custom", valibot(v.custom(Boolean)), 1, 1],
  ["v.date", valibot(v.union([v.date(), v.null()])), at, at],
  ["v.bigint", valibot(v.bigint()), big, big],
  [
    "v.transform",
    valibot(
      v.pipe(
        v.string(),
        v.isoTimestamp(),
        v.transform((text) => new Date(text)),
      ),
    ),
    at,
    at,
  ],
  ["v.regex with flags", valibot(v.pipe(v.string(), v.regex(/^a$/i))), "A", "A"],
  ["v.fallback", valibot(v.fallback(v.string(), "none")), 5, "none"],
  ["ArkType's Date", arktype("Date | null"), at, at],
  ["ArkType's bigint", arktype("bigint"), big, big],
  ["ArkType's string.date.parse", arktype("string.date.iso.parse"), at, at],
  ["ArkType's string.trim", arktype("string.trim"), " a", "a"],
  ["ArkType's narrow", arktype(type("string").narrow((text) => text !== "")), "a", "a"],
  ["ArkType's default", arktype("number = 5"), undefined, 5],
])("supports %s", (_, create, sent, received) => {
  const schema = schemaOf(create);
  const bytes = schema.encode({ field: sent });
  expect([schema.decode?.(bytes), schema.decode?.(bytes)]).toEqual([{ field: received }, { field: received }]);
  expect(JSON.parse(schema.definition as string)).toHaveProperty("properties.field");
  expect(schemaOf(create).definition).toBe(schema.definition);
});

describe("a generated default", () => {
  const uuid = () => crypto.randomUUID();

  test.each<[string, () => StandardSchema]>([
    ["Zod, random", zod(z.string().default(uuid))],
    ["Zod, a Date", zod(z.coerce.date().default(() => new Date()))],
    ["Zod, milliseconds", zod(z.number().default(() => Date.now()))],
    ["Valibot, random", valibot(v.optional(v.string(), uuid))],
    ["Valibot, ISO 8601", valibot(v.optional(v.string(), () => new Date().toISOString()))],
    ["ArkType, random", arktype(type("string").default(uuid))],
  ])("%s: a generated default has the same value on every redelivery", (_, create) => {
    const schema = schemaOf(create);
    const bytes = schema.encode({});
    const first = schema.decode?.(bytes);
    vi.setSystemTime(Date.now() + 5_000);
    try {
      expect(schema.decode?.(bytes)).toEqual(first);
      expect(schemaOf(create).definition).toBe(schema.definition);
      expect(schema.definition).not.toContain("default");
    } finally {
      vi.useRealTimers();
    }
  });

  test("does not apply a transform twice to a generated default", () => {
    const schema = schemaOf(
      zod(
        z
          .string()
          .default(uuid)
          .transform((id) => `id-${id}`),
      ),
    );
    expect(schema.decode?.(schema.encode({}))).toEqual({ field: expect.stringMatching(/^id-[\da-f]{8}-/) });
  });

  test("ignores generated defaults when comparing a schema with a registered definition", () => {
    const withDefault = z.object({ field: z.string().default(uuid) });
    const registered = JSON.stringify(z.toJSONSchema(withDefault, { io: "input" }));
    expect(schemaOf(() => withDefault).isSame?.(registered)).toBe(true);
  });
});

test.each<[string, () => StandardSchema]>([
  ["Zod", zod(z.object({ tags: z.array(z.string()) }).default({ tags: [] }))],
  ["Valibot", valibot(v.optional(v.any(), { tags: [] }))],
  ["ArkType", arktype(type({ tags: "string[]" }).default(() => ({ tags: [] })))],
])("%s: includes a constant default in the definition but not in the payload", (_, create) => {
  const schema = schemaOf(create);
  const bytes = schema.encode({});
  expect([bytes, schema.definition]).toEqual([utf8({}), expect.stringContaining('"default":{"tags":[]}')]);
  (schema.decode?.(bytes) as { field: { tags: string[] } } | undefined)?.field.tags.push("changed");
  expect(schema.decode?.(bytes)).toEqual({ field: { tags: [] } });
});

test.each<[string, () => StandardSchema]>([
  ["Zod", zod(z.string().transform((text) => BigInt(text)))],
  [
    "Valibot",
    valibot(
      v.pipe(
        v.string(),
        v.transform((text) => BigInt(text)),
      ),
    ),
  ],
  ["ArkType", arktype(type("string").pipe((text) => BigInt(text)))],
])("%s: omits the payload from the error message when a transform throws", (_, create) => {
  const schema = schemaOf(create);
  const expected = {
    message: expect.stringMatching(/a transform or refinement threw SyntaxError$/),
    cause: expect.any(SyntaxError),
  };
  expect(() => schema.encode({ field: "12,99" })).toThrow(
    expect.objectContaining({ ...expected, code: "SCHEMA_REJECTED" }),
  );
  expect(() => schema.decode?.(utf8({ field: "12,99" }))).toThrow(expect.objectContaining(expected));
});

test("throws if encode() encounters an asynchronous refinement", () => {
  const schema = schemaOf(zod(z.string().refine(() => Promise.resolve(true))));
  expect(() => schema.encode({ field: "a" })).toThrow("must not be asynchronous");
});

class Account {
  opened = at;
  password = "secret";
  get balance() {
    return 5;
  }
}
const hidesPassword = Object.assign(new Account(), { toJSON: () => ({ opened: at }) });
const untyped = z.object({ at: z.date(), meta: z.unknown() });

test.each<[string, z.ZodType, unknown, unknown]>([
  ["a Date in an untyped member", untyped, { at, meta: { at } }, { at, meta: { at: at.toJSON() } }],
  [
    "an untyped member that a transform moves",
    untyped.transform(({ meta }) => [meta]),
    { at, meta: at },
    [at.toJSON()],
  ],
  ["a Date for a date and for a string", z.tuple([z.date(), z.iso.datetime()]), [at, at], [at, at.toJSON()]],
  ["a Date for a coerced string", z.tuple([z.date(), z.coerce.string()]), [at, at], [at, at.toJSON()]],
  ["a URL for a string", z.url(), new URL("https://example.com/"), "https://example.com/"],
  ["a class instance", z.object({ opened: z.iso.datetime() }), new Account(), { opened: at.toJSON() }],
  [
    "the result of toJSON",
    z.object({ opened: z.date(), password: z.string().optional() }),
    hidesPassword,
    { opened: at },
  ],
  [
    "NaN in a property that is stripped",
    z.object({ at: z.iso.datetime() }),
    { at, n: Number.NaN },
    { at: at.toJSON() },
  ],
  [
    "a Date beside a random value",
    z.coerce.date().transform((at) => [at, Math.random() < 0.5]),
    at,
    [at, expect.any(Boolean)],
  ],
])("delivers %s", (_, field, sent, received) => {
  const { encode, decode } = schemaOf(zod(field));
  for (let i = 0; i < 20; i++) {
    expect(decode?.(encode({ field: sent }))).toEqual({ field: received });
  }
});

test.each<[string, z.ZodType, unknown]>([
  ["#/field: JSON cannot represent an invalid Date", z.coerce.date(), new Date(Number.NaN)],
  [
    "#/field: JSON cannot represent an invalid Date",
    z.coerce.date(),
    { valueOf: () => Number.NaN, toJSON: () => null },
  ],
  ["#/field: JSON cannot represent NaN", z.number(), Number.NaN],
  ["#/field/1: JSON cannot represent Infinity", z.tuple([z.iso.datetime(), z.coerce.number()]), [at, 1 / 0]],
  [
    "#/field/1: JSON turns a Date into a string",
    z.tuple([z.iso.datetime(), z.date().nullable().catch(null)]),
    [at, at],
  ],
  ["#/field: JSON turns a bigint into a string", z.union([z.bigint(), z.string()]), 1n],
  ["#/field/0: JSON cannot represent undefined", z.array(z.string().optional()), [undefined]],
  ["#/field/0: JSON cannot represent undefined", z.array(z.coerce.number()), [undefined]],
  ['"payload.field" (Uint8Array) would lose its content', z.instanceof(Uint8Array), Uint8Array.of(1)],
  [
    "#/field: JSON turns an instance of Account into plain data",
    z.object({ balance: z.number().optional() }),
    new Account(),
  ],
])("rejects with %j", (message, field, sent) => {
  expect(() => schemaOf(zod(field)).encode({ field: sent })).toThrow(message);
});

test.each<[string, () => StandardSchema, unknown[], unknown[]]>([
  ["a case-insensitive pattern", zod(z.string().regex(/^[a-z]{3}$/i)), ["EUR"], ["EURO", "123", 5, undefined]],
  ["a hyphen after a class escape", zod(z.string().regex(/^[\w-.]+$/)), ["a-b.c"], ["a b"]],
  [
    "a backreference",
    zod(
      z
        .string()
        .max(2)
        .regex(/^(a)\1$/i),
    ),
    ["aA"],
    ["aaa"],
  ],
  ["trim", zod(z.string().max(9).trim().length(3)), ["EUR "], ["EU", "EUR       "]],
  ["coercion", zod(z.coerce.number().int().min(1)), ["12", 12], [0, 1.5, {}, undefined]],
  ["a fallback", zod(z.string().catch("")), [5, undefined], []],
  ["Valibot's trim", valibot(v.pipe(v.string(), v.trim(), v.length(3))), ["EUR "], ["EU", 5]],
  ["a length in UTF-16 code units", arktype("string >= 2"), ["😀", "ab"], ["a"]],
])("the definition keeps the constraints that hold with %s", async (_, create, valid, invalid) => {
  const { prepare, encode } = json("s", { schema: schemaOf(create).definition });
  await prepare?.();
  for (const field of valid) {
    expect(encode({ field })).toEqual(utf8({ field }));
  }
  for (const field of invalid) {
    expect(() => encode({ field })).toThrow("does not match");
  }
});

test.each<[string, () => StandardSchema]>([
  ["z.coerce", zod(z.coerce.boolean())],
  ["z.catch", zod(z.boolean().catch(true))],
  ["z.preprocess", () => z.preprocess((value) => value, z.object({ field: z.boolean() }))],
  ["v.fallback", valibot(v.fallback(v.boolean(), true))],
])("a CSV column keeps its declared type with %s", (_, create) => {
  expect(jsonSchemaColumnTypes(schemaOf(create).definition as string).typesOf("field")).toEqual(["boolean"]);
});

test("names the member of a Valibot union that JSON cannot represent", () => {
  const { encode } = schemaOf(valibot(v.union([v.object({ total: v.number() }), v.object({ id: v.string() })])));
  expect(() => encode({ field: { total: Number.NaN } })).toThrow("#/field/total: JSON cannot represent NaN");
});
