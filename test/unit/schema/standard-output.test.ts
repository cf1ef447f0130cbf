// A producer publishes its schema's output, except that a member with another name or type travels as it was passed.

import { type } from "arktype";
import * as v from "valibot";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { z } from "zod";
import { z as z3 } from "zod/v3";
import { json, type StandardSchema } from "../../../src/entries/main.ts";
import { isPlainSchema } from "../../../src/schema/json/standard/output/plain-schema.ts";

type Row = Record<string, never>;
type Case = [name: string, schema: StandardSchema, value: unknown];

const stored = (schema: StandardSchema, value: unknown, asPassed?: string[]) =>
  JSON.parse(new TextDecoder().decode(json("events", { schema, asPassed }).encode(value)));
const mask = (card: string) => card.slice(-4).padStart(card.length, "*");
const uuid = () => crypto.randomUUID();
const toCents = (dollars: number) => dollars * 100;
const omitHash = <T extends { hash?: unknown }>({ hash: _, ...rest }: T) => rest;
const camelCase = (row: object) =>
  Object.fromEntries(
    Object.entries(row).map(([key, value]) => [key.replace(/_(.)/g, (_, c) => c.toUpperCase()), value]),
  );
const wide = (count: number) => Object.fromEntries(Array.from({ length: count }, (_, i) => [`key-${i}`, i + 0.5]));

class Money {
  readonly #parts: unknown;
  constructor(parts: unknown) {
    this.#parts = parts;
  }
  parts(): unknown {
    return this.#parts;
  }
}

test.each<[...Case, expected: unknown]>([
  ["Zod's mask", z.object({ card: z.string().transform(mask) }), { card: "41111111" }, { card: "****1111" }],
  ["Zod 3's mask", z3.object({ card: z3.string().transform(mask) }), { card: "41111111" }, { card: "****1111" }],
  ["Valibot's mask", v.pipe(v.string(), v.transform(mask)), "41111111", "****1111"],
  ["ArkType's mask", type({ card: type.string.pipe(mask) }).array(), [{ card: "41111111" }], [{ card: "****1111" }]],
  ["a trim", z.object({ name: z.string().trim() }), { name: " a " }, { name: "a" }],
  ["a trimmed URL", z.url(), " https://a.example ", "https://a.example"],
  [
    "a mask beside a rename and a date",
    z.object({ user_id: z.string(), card: z.string().transform(mask), at: z.coerce.date() }).transform(camelCase),
    { user_id: "u", card: "41111111", at: "2026-01-01" },
    { user_id: "u", card: "****1111", at: "2026-01-01" },
  ],
  [
    "a mask that modifies its argument",
    z.any().transform((row) => Object.assign(row, { card: "***" })),
    { card: "4111" },
    { card: "***" },
  ],
  [
    "a mask beside a catch",
    z.object({ card: z.unknown().transform(() => "***"), level: z.string().min(3).catch("low") }),
    { card: "4111", level: "x" },
    { card: "***", level: "low" },
  ],
  [
    "a truncated date",
    z.date().transform((at) => new Date(+at - (+at % 1_000))),
    new Date(1_500),
    new Date(1_000).toJSON(),
  ],
  ["a sorted list", z.array(z.number()).transform((list) => list.toSorted()), [2, 1], [1, 2]],
  ["a filtered list", z.array(z.string()).transform((list) => list.filter(Boolean)), ["a", ""], ["a"]],
  [
    "a removal",
    z.object({ id: z.string(), hash: z.string().optional() }).transform(omitHash),
    { id: "a", hash: "a" },
    { id: "a" },
  ],
  [
    "a removal in a renamed member",
    z
      .object({ user: z.object({ id: z.string(), hash: z.string().optional() }) })
      .transform(({ user }) => ({ owner: omitHash(user) })),
    { user: { id: "a", hash: "x" } },
    { user: { id: "a" } },
  ],
  [
    "a stripped member beside a Set",
    z3.object({ roles: z3.array(z3.string()).transform((roles) => new Set(roles)) }),
    { roles: ["a"], hash: "a" },
    { roles: ["a"] },
  ],
  [
    "a wide row behind preprocess",
    z.preprocess((row: Row) => ({ ...row, id: String(row["key-70"]) }), z.object({ id: z.string() })),
    wide(200),
    { "key-70": 70.5 },
  ],
  [
    "a member that is derived from a stripped one",
    z.preprocess(
      (row: Row) => ({ name: row["name"] ?? (row["email"] as unknown as string).split("@")[0] }),
      z.object({ name: z.string() }),
    ),
    { email: "a@example.com" },
    { name: "a" },
  ],
  [
    "an upcast whose result is valid",
    z.union([
      z.object({ version: z.number().min(2), cents: z.number() }),
      z
        .object({ version: z.number().max(1), total: z.number() })
        .transform(({ total }) => ({ version: 2, cents: toCents(total) })),
    ]),
    { version: 1, total: 3 },
    { version: 2, cents: 300 },
  ],
  [
    "a stripped member that equals a default",
    z.object({ user: z.preprocess((x) => x, z.object({ id: z.string() })), active: z.boolean().default(true) }),
    { user: { id: "a", isIll: true } },
    { user: { id: "a" } },
  ],
  [
    "a stripped member that equals a converted one",
    z3.object({ user_id: z3.string(), count: z3.coerce.number() }).transform(camelCase),
    { user_id: "u", count: "3", risk: 3 },
    { user_id: "u", count: "3" },
  ],
  [
    "a wide row whose column is named in the output",
    z3.object({ row: z3.object({}), changed: z3.string() }).transform((event) => ({ ...event, field: event.changed })),
    { row: wide(40), changed: "key-7" },
    { row: {}, changed: "key-7" },
  ],
])("publishes the result of %s", (_, schema, value, expected) => {
  expect(stored(schema, value)).toEqual(expected);
});

test.each<Case>([
  ["a rename", z.object({ amount: z.number() }).transform(({ amount }) => ({ cents: toCents(amount) })), { amount: 2 }],
  [
    "a rename in a strict object with a default",
    v.pipe(
      v.strictObject({ amount: v.number(), unit: v.optional(v.string(), "ct") }),
      v.transform(({ amount, unit }) => ({ cents: toCents(amount), unit })),
    ),
    { amount: 2 },
  ],
  [
    "a change of case in preprocess",
    z.preprocess(
      camelCase as never,
      z.object({ userId: z.coerce.number().optional(), createdAt: z.string().optional() }),
    ),
    { user_id: "7", created_at: new Date().toJSON() },
  ],
  [
    "an enum in upper case",
    z.object({ status: z.enum(["paid"]).transform((s) => s.toUpperCase()) }),
    { status: "paid" },
  ],
  ["a conversion to a date", z.object({ at: z.number().transform((s) => new Date(s * 1_000)) }), { at: 5 }],
  ["a dictionary's entries", z3.record(z3.number()).transform(Object.entries), wide(300)],
  ["a dictionary's keys", z3.record(z3.number()).transform(Object.keys), wide(300)],
  [
    "a dictionary's sum",
    z.record(z.string(), z.number()).transform((all) => Object.values(all).reduce((a, b) => a + b)),
    wide(300),
  ],
  [
    "null that becomes undefined",
    z.object({
      at: z
        .string()
        .nullish()
        .transform((at) => at ?? undefined),
    }),
    { at: null },
  ],
  ["a constant default", z.object({ id: z.string(), unit: z.string().default("ct") }), { id: "a" }],
  [
    "a constant default without a JSON Schema",
    z3.object({ id: z3.string(), unit: z3.string().default("ct") }),
    { id: "a" },
  ],
  [
    "a member that a transform adds",
    z.object({ id: z.string() }).transform((row) => ({ ...row, trace: uuid(), at: new Date() })),
    { id: "a" },
  ],
  [
    "a class with a member of the same name",
    z
      .object({ amount: z.number() })
      .transform(({ amount }) => Object.assign(new Money(0), { amount: toCents(amount) })),
    { amount: 2 },
  ],
  ["a sum in Zod 3", z3.record(z3.number()).transform((all) => Object.values(all).reduce((a, b) => a + b)), wide(300)],
  [
    "an upcast to another branch",
    z.union([
      z.object({ version: z.literal(2), cents: z.number() }),
      z
        .object({ version: z.literal(1), total: z.number() })
        .transform(({ total }) => ({ version: 2, cents: toCents(total) })),
    ]),
    { version: 1, total: 3 },
  ],
  [
    "a constant default that a transform follows",
    z.object({
      unit: z
        .string()
        .default("ct")
        .transform((unit) => `${unit}.`),
      meta: z.object({ note: z.string().optional() }),
    }),
    { meta: {} },
  ],
])("publishes the passed value for %s", (_, schema, value) => {
  expect(stored(schema, value)).toEqual(value);
});

test.each<[...Case, entry: string]>([
  [
    "an envelope",
    z.object({ id: z.string(), data: z.object({ id: z.string() }) }).transform(({ data }) => data),
    { id: "envelope", data: { id: "order" } },
    "id",
  ],
  [
    "an upcast",
    z
      .object({ version: z.literal(1), name: z.string() })
      .transform(({ name }) => ({ version: 2, words: name.split(" ") })),
    { version: 1, name: "a b" },
    "name",
  ],
  [
    "a conversion to a list",
    z.object({ tags: z.string().transform((tags) => tags.split(",")) }),
    { tags: "a,b" },
    "tags",
  ],
  [
    "a list of another type",
    z.array(z.string()).transform((list) => list.map(Number).filter(Boolean)),
    ["1", "x"],
    "#",
  ],
  [
    "a class",
    z.object({ unit: z.string().optional() }).transform((parts) => new Money(parts)),
    { unit: "JPY" },
    "unit",
  ],
  [
    "a class in Zod 3",
    z3.object({ unit: z3.string().optional() }).transform((parts) => new Money(parts)),
    { unit: "JPY" },
    "unit",
  ],
  [
    "a filtered list of converted items",
    z
      .array(z.object({ id: z.string(), n: z.string().transform(Number) }))
      .transform((items) => items.filter(({ n }) => n)),
    [
      { id: "a", n: "0" },
      { id: "b", n: "2" },
    ],
    "#",
  ],
  [
    "an instance whose toJSON hides its members",
    z
      .object({ token: z.string().optional() })
      .transform((parts) => Object.assign(new Money(parts), { toJSON: () => "***" })),
    { token: "t" },
    "token",
  ],
  [
    "a placeholder",
    z.object({ note: z.string().transform((text) => (text === "N/A" ? undefined : text)) }),
    { note: "N/A" },
    "note",
  ],
  [
    "an untyped member of a class",
    z.object({ meta: z.unknown().optional() }).transform((parts) => new Money(parts)),
    { meta: "a" },
    "meta",
  ],
])("publishes the passed value for %s only if it is listed", (_, schema, value, entry) => {
  expect(() => stored(schema, value)).toThrow("does not contain this string");
  expect(stored(schema, value, [entry])).toEqual(value);
});

const unrepeatable =
  /^.*#\/amount: a transform keeps this member's name and type.* give the result another name.* stored in full.* secret before send/;
const required = /#\/hash: a transform removes this member.* make it optional/;

test.each<[...Case, problem: RegExp]>([
  ["dollars to cents", z.object({ amount: z.number().transform(toCents) }), { amount: 2 }, unrepeatable],
  [
    "dollars to cents beside a rename",
    z.object({ user_id: z.string(), amount: z.number().transform(toCents) }).transform(camelCase),
    { user_id: "u", amount: 2 },
    unrepeatable,
  ],
  ["a salted hash", z.object({ amount: z.string().transform((text) => text + uuid()) }), { amount: "a" }, unrepeatable],
  ["a negation", z.object({ amount: z.boolean().transform((flag) => !flag) }), { amount: true }, unrepeatable],
  [
    "a reversal",
    z.object({ amount: z.array(z.number()).transform((list) => list.toReversed()) }),
    { amount: [1, 2] },
    /#\/amount\/0: a transform keeps/,
  ],
  [
    "a mask that the schema rejects",
    z.object({ amount: z.string().regex(/^\d+$/).transform(mask) }),
    { amount: "41111111" },
    unrepeatable,
  ],
  [
    "the removal of a required member",
    z.object({ id: z.string(), hash: z.string() }).transform(omitHash),
    { id: "a", hash: "x" },
    required,
  ],
  [
    "the same beside a default and a date",
    z3.object({ unit: z3.string().default("ct"), at: z3.coerce.date(), hash: z3.string() }).transform(omitHash),
    { at: "2026-01-01", hash: "x" },
    required,
  ],
  [
    "a required member that becomes undefined",
    z.object({ hash: z.string().transform(() => undefined) }),
    { hash: "x" },
    required,
  ],
  [
    "an undeclared member beside a class",
    z3.object({ unit: z3.string() }).transform((parts) => new Money(parts)),
    { unit: "JPY", hash: "x" },
    /#\/hash: the schema's output does not show.* do not pass it/,
  ],
  [
    "too many members to try",
    z.preprocess((all: Row) => Object.values(all).reduce((sum, n) => sum + n, 0), z.object({}).or(z.number())),
    wide(300),
    /does not show whether it strips/,
  ],
  [
    "a mask in a filtered list of converted items",
    z
      .array(z.object({ card: z.string().transform(mask), n: z.string().transform(Number) }))
      .transform((items) => items.slice(1)),
    [
      { card: "", n: "1" },
      { card: "41111111", n: "2" },
    ],
    /#: a transform keeps/,
  ],
])("refuses %s", (_, schema, value, problem) => {
  expect(() => stored(schema, value)).toThrow(problem);
});

describe("with a running clock", () => {
  /** Each reading is `stepMs` later than the last. */
  function useClock(stepMs: number): void {
    let time = Date.now();
    const spy = vi.spyOn(Date, "now").mockImplementation(() => {
      time += stepMs;
      return Math.floor(time);
    });
    onTestFinished(() => spy.mockRestore());
  }

  test.each<[string, StandardSchema, string]>([
    [
      "beside a time that a transform adds",
      z.object({ id: z.string().default(uuid) }).transform((row) => ({ ...row, at: Date.now() })),
      "id",
    ],
    [
      "of a strict object, beside such a time",
      z.strictObject({ id: z.string().default(uuid) }).transform((row) => ({ ...row, at: Date.now() })),
      "id",
    ],
    [
      "that a transform renames",
      z
        .object({ note: z.string().optional(), id: z.string().default(uuid) })
        .transform(({ id }) => ({ eventId: id, trace: uuid() })),
      "id",
    ],
    ["that follows a constant one in ArkType", type({ unit: "string = 'ct'", id: type.string.default(uuid) }), "id"],
    [
      "whose name changes case",
      z.object({ created_at: z.number().default(() => Date.now()) }).transform(camelCase),
      "created_at",
    ],
    [
      "that is a week from now",
      z.object({ expiresAt: z.number().default(() => Date.now() + 604_800_000) }),
      "expiresAt",
    ],
    [
      "beside one that a transform follows",
      z.object({
        id: z.string().default(uuid),
        key: z
          .string()
          .default(uuid)
          .transform((key) => `k-${key}`),
      }),
      "id",
    ],
    ["without a JSON Schema", z3.object({ id: z3.string().default(uuid), unit: z3.string().default("ct") }), "id"],
  ])("publishes a generated default %s", (_, standard, name) => {
    useClock(0.3);
    const { encode } = json("events", { schema: standard });
    for (let i = 0; i < 10; i++) {
      Array.from({ length: 4 }, Date.now);
      expect(Object.keys(JSON.parse(new TextDecoder().decode(encode({}))))).toEqual([name]);
    }
  });

  test.each<Case>([
    ["a tuple", z.tuple([z.number(), z.string().default(uuid)]), [1]],
    ["a record's value", z.record(z.string(), z.object({ id: z.string().default(uuid) })), { a: {} }],
    ["a record with fixed keys", z.record(z.enum(["a"]), z.string().default(uuid)), {}],
  ])("every delivery has the same generated default in %s", (_, standard, value) => {
    const { encode, decode } = json("events", { schema: standard });
    const bytes = encode(value);
    expect(decode?.(bytes)).toEqual(decode?.(bytes));
  });

  test("a transform may overwrite a member with the time", () => {
    useClock(0.3);
    const schema = z.object({ updatedAt: z.number() }).transform(() => ({ updatedAt: Date.now() }));
    for (let i = 0; i < 10; i++) {
      expect(stored(schema, { updatedAt: 1 }).updatedAt).toBeGreaterThan(1);
    }
  });
});

test.each<[string, StandardSchema, boolean]>([
  ["Zod", z.object({ id: z.uuid(), tags: z.array(z.string().min(1)).optional(), n: z.int() }), true],
  ["Valibot", v.object({ id: v.optional(v.pipe(v.string(), v.minLength(1))) }), true],
  ["Zod's trim", z.object({ id: z.string().trim() }), false],
  ["Zod's key transform", z.record(z.string().toLowerCase(), z.number()), false],
  ["Zod's coercion", z.coerce.string(), false],
  ["Valibot's trim", v.array(v.pipe(v.string(), v.trim())), false],
  ["Valibot's default", v.object({ id: v.optional(v.string(), uuid) }), false],
  ["ArkType", type({ id: "string" }), true],
  ["ArkType's trim", type({ id: "string.trim" }), false],
  ["ArkType's default", type({ id: "string = 'a'" }).array(), false],
  ["another library", z3.string(), false],
])("only a schema that cannot change a value skips the comparison: %s", (_, schema, isPlain) => {
  expect(isPlainSchema(schema)).toBe(isPlain);
});
