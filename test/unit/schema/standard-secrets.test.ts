// A string that consumers never see is not stored, unless `asPassed` lists it.

import { createHash } from "node:crypto";
import { toStandardJsonSchema } from "@valibot/to-json-schema";
import { type } from "arktype";
import * as fc from "fast-check";
import * as v from "valibot";
import { describe, expect, test } from "vitest";
import { z } from "zod";
import * as mini from "zod/mini";
import { z as z3 } from "zod/v3";
import { json, type StandardSchema } from "../../../src/entries/main.ts";
import { findSubstrings } from "../../../src/schema/json/standard/output/substrings.ts";
import { check } from "../../support/property.ts";

type Case = [name: string, schema: StandardSchema, value: unknown];

const stored = (schema: StandardSchema, value: unknown, asPassed?: string[]) =>
  JSON.parse(new TextDecoder().decode(json("events", { schema, asPassed }).encode(value)));
const hash = (text: string) => createHash("sha256").update(text).digest("hex");
const uuid = () => crypto.randomUUID();
const password = "blue-teapot-77";
const hashed = (row: { password: string }) => ({ passwordHash: hash(row.password) });
const Login = z.object({ password: z.string() }).transform(hashed);
const List = z.string().transform((text) => text.split(","));
const renamed = (convert: (text: string) => unknown) =>
  z.object({ a: z.string() }).transform(({ a }) => ({ b: convert(a) }));

class Secret {
  readonly #value: unknown;
  constructor(value: unknown) {
    this.#value = value;
  }
  reveal(): unknown {
    return this.#value;
  }
}

class Email {
  readonly #address: string;
  constructor(address: string) {
    this.#address = address;
  }
  get address(): string {
    return this.#address;
  }
  get copy(): Email {
    return new Email(this.#address);
  }
  get broken(): never {
    throw new Error("not available");
  }
  get pending(): Promise<never> {
    return Promise.reject(new Error("not available"));
  }
}

test.each<[...Case, path: string, entry: string]>([
  ["Zod", Login, { password }, "#/password", "password"],
  ["Zod 3", z3.object({ password: z3.string() }).transform(hashed), { password }, "#/password", "password"],
  ["Valibot", v.pipe(v.object({ password: v.string() }), v.transform(hashed)), { password }, "#/password", "password"],
  ["ArkType", type({ password: "string" }).pipe(hashed), { password }, "#/password", "password"],
  [
    "another library",
    { "~standard": { validate: (row) => ({ value: hashed(row as never) }) } },
    { password },
    "#/password",
    "password",
  ],
  ["an array", z.object({ users: z.array(Login) }), { users: [{ password }] }, "#/users/0/password", "users.password"],
  ["a record", z.record(z.string(), Login), { "a.b": { password } }, "#/a.b/password", "a.b.password"],
  ["a union", z.object({ by: z.union([z.number(), Login]) }), { by: { password } }, "#/by/password", "by.password"],
  ["a top-level string", z.string().transform((text) => text.length), password, "#", "#"],
  ["the last digits", renamed((card) => card.slice(-4)), { a: "4000111122223333" }, "#/a", "a"],
  ["null", z.object({ token: z.string().transform(() => null) }), { token: "token" }, "#/token", "token"],
  ["a boolean", renamed(Boolean), { a: password }, "#/a", "a"],
  ["NaN", renamed((text) => [Number(text), new Date(Number.NaN)]), { a: "secret" }, "#/a", "a"],
  ["a year that equals a time", renamed(() => 0), { a: "1970" }, "#/a", "a"],
  ["a text with the same year", renamed(() => "user-77"), { a: password }, "#/a", "a"],
  ["a blank text", renamed(() => " "), { a: "0" }, "#/a", "a"],
  ["bytes", renamed(() => Uint8Array.of(123)), { a: "123" }, "#/a", "a"],
  ["the removal of a required member", z.object({ a: z.string() }).transform(() => ({})), { a: password }, "#/a", "a"],
  [
    "a salted hash of an optional member",
    z.object({ a: z.string().optional() }).transform(({ a }) => ({ b: a && hash(a + uuid()) })),
    { a: password },
    "#/a",
    "a",
  ],
  [
    "null beside a private field",
    z.object({ a: z.string().nullable() }).transform(({ a }) => ({ a: null, b: new Secret(a) })),
    { a: password },
    "#/a",
    "a",
  ],
  [
    "null beside a salted hash",
    z.object({ a: z.string().nullable() }).transform(({ a }) => ({ a: null, b: hash(a + uuid()) })),
    { a: password },
    "#/a",
    "a",
  ],
])("rejects an unseen string, unless it is listed: %s", (_, schema, value, path, entry) => {
  expect(() => stored(schema, value)).toThrow(`${path}: `);
  expect(stored(schema, value, [entry])).toEqual(value);
});

test("the error gives the entry and the caution, but not the string", () => {
  expect(() => stored(z.array(Login), [{ password }])).toThrow(
    expect.objectContaining({
      code: "SCHEMA_REJECTED",
      message:
        "the message does not match schema events: #/0/password: the schema's output does not contain this string, but the message would store it; " +
        'transform a secret before send(), or pass asPassed: ["password"] to json(). A listed member is stored in full',
    }),
  );
});

test.each<[name: string, text: string, convert: (text: string) => unknown]>([
  ["a rename", "Ann", (text) => text],
  ["a part of a text", " Straße ", (text) => `1 ${text.trim().toUpperCase()}`],
  ["a blank string", " ", () => null],
  ["a number", " 12.50", Number],
  ["a bigint", "9007199254740993", BigInt],
  ["a decimal", "12.50", (text) => ({ toJSON: () => String(Number(text)) })],
  ["true", "Yes", () => true],
  ["false", "off", () => false],
  ["a date", "Wed, 01 Jul 2026 10:00:00 GMT", (text) => new Date(text)],
  ["a local day", "2026-07-01", () => new Date(2026, 6, 1)],
  ["a time in UTC", "2026-07-01 10:00:00", (text) => new Date(`${text}Z`)],
  ["another form of a date", "2026-07-01T12:00:00+02:00", (text) => new Date(text).toISOString()],
  ["milliseconds", "2026-07-01T10:00:00Z", Date.parse],
  ["a URL", "https://a.example:443/a b", (text) => new URL(text)],
  ["a Set in a Map", "Ann", (text) => new Map([[1, new Set([text])]])],
  ["a key", "Ann", (text) => ({ [text]: 1 })],
  ["a getter", "ann@example.com", (text) => new Email(text)],
])("a string is in the output as %s", (_, a, convert) => {
  expect(stored(renamed(convert), { a })).toEqual({ a });
});

test.each<Case>([
  ["Zod", z.object({ size: z.enum(["small"]).transform(() => 1) }), { size: "small" }],
  [
    "a pipe",
    z
      .string()
      .toLowerCase()
      .pipe(z.enum(["small"]))
      .transform(() => 1),
    "SMALL",
  ],
  [
    "zod/mini",
    mini.pipe(
      mini.literal("small"),
      mini.transform(() => 1),
    ),
    "small",
  ],
  ["Zod 3", z3.object({ a: z3.enum(["s"]), b: z3.literal("m") }).transform(() => 1), { a: "s", b: "m" }],
  [
    "Valibot",
    v.pipe(
      v.tuple([v.picklist(["s"]), v.literal("m")]),
      v.transform(() => 1),
    ),
    ["s", "m"],
  ],
  ["ArkType", type("'small' | 'large'").pipe(() => 1), "small"],
])("a value of an enum is no secret: %s", (_, schema, value) => {
  expect(stored(schema, value)).toEqual(value);
});

class Label {
  readonly #text: string;
  constructor(text: string) {
    this.#text = text;
  }
  toString(): string {
    return this.#text;
  }
}

test.each<[name: string, text: string, convert: (text: string) => unknown]>([
  ["milliseconds as a Date", "1782900000000", (text) => new Date(Number(text))],
  ["seconds as a Date", "1782900000", (text) => new Date(1_000 * Number(text))],
  ["a time as seconds", "2026-07-01T10:00:00Z", (text) => Date.parse(text) / 1_000],
  ["an HTTP date as milliseconds", "Wed, 01 Jul 2026 10:00:00 GMT", Date.parse],
  [
    "a time with a zone's name",
    "2026-07-01T10:00+02:00[Europe/Paris]",
    (text) => new Date(text.split("[")[0] as string),
  ],
  ["the text of an instance", "urgent", (text) => new Label(text)],
])("the output has %s", (_, a, convert) => {
  expect(stored(renamed(convert), { a })).toEqual({ a });
});

test("an enum of the jsonSchema option is no secret", () => {
  const validate = (size: unknown) => (size === "small" ? { value: 1 } : { issues: [{ message: "unknown" }] });
  const { encode } = json("events", { schema: { "~standard": { validate } }, jsonSchema: { enum: ["small"] } });
  expect(new TextDecoder().decode(encode("small"))).toBe('"small"');
});

test("a Date is not a string, even beside a value that JSON converts", () => {
  const schema = z.object({ at: z.coerce.date().transform((at) => at.getUTCFullYear()), url: z.url() });
  const value = { at: new Date(0), url: new URL("https://a.example") };
  expect(stored(schema, value)).toEqual({ at: value.at.toJSON(), url: value.url.href });
});

test("a string that the schema has produced is not checked", () => {
  let calls = 0;
  // Like a clock, it returns the same value for a while.
  const schema = z.object({ at: z.string().transform(() => (calls++ === 0 ? "first" : "later")) });
  const { encode } = json("events", { schema });
  calls = 0;
  expect(new TextDecoder().decode(encode({ at: "passed" }))).toBe('{"at":"first"}');
});

test("many strings are found in any order", () => {
  const schema = z.array(z.string()).transform((names) => ({
    text: names
      .filter((name) => name !== password)
      .toReversed()
      .join(),
  }));
  const names = Array.from({ length: 50_000 }, (_, i) => `customer-${i}`);
  expect(stored(schema, names)).toHaveLength(names.length);
  expect(() => stored(schema, [...names, password])).toThrow("#/50000: the schema's output does not contain");
});

test("the search for many patterns agrees with includes()", () => {
  const text = (minLength: number, maxLength: number) =>
    fc.string({ unit: fc.constantFrom(..."ab😀"), minLength, maxLength });
  return check(
    fc.property(text(0, 40), fc.array(text(1, 6), { minLength: 65, maxLength: 90 }), (whole, patterns) => {
      expect(findSubstrings(whole, patterns)).toEqual(new Set(patterns.filter((pattern) => whole.includes(pattern))));
    }),
    200,
  );
});

describe("asPassed", () => {
  const Tree: z.ZodType = z.lazy(() => z.object({ tags: List, children: z.array(Tree).optional() }));
  const Post = z.object({
    tags: List.optional(),
    items: z.array(z.object({ tags: List })).nullish(),
    byId: z.record(z.string(), z.object({ tags: List })).optional(),
    pair: z.tuple([List, List]).optional(),
    tree: Tree.optional(),
    meta: z.unknown().optional(),
  });
  const tagged = { tags: "a,b" };

  test.each<[entry: string, allowed: object, rejected: object]>([
    ["tags", tagged, { items: [tagged] }],
    ["items", { items: [tagged] }, tagged],
    ["items.tags", { items: [tagged, tagged] }, tagged],
    ["items.*.tags", { items: [tagged] }, { byId: { a: tagged } }],
    ["byId.*.tags", { byId: { a: tagged, "b.c": tagged } }, tagged],
    ["byId.7", { byId: { 7: tagged } }, { byId: { 8: tagged } }],
    ["pair.0", { pair: ["a,b", "c"] }, { pair: ["c", "a,b"] }],
    ["tree.children.tags", { tree: { tags: "", children: [tagged] } }, { tree: tagged }],
    ["meta.anything", {}, tagged],
  ])("%s lists only its member", (entry, allowed, rejected) => {
    expect(stored(Post, allowed, [entry])).toEqual(allowed);
    expect(() => stored(Post, rejected, [entry])).toThrow("does not contain this string");
  });

  test.each(["tag", "items.tag", "items[].tags", "#/tags", "tags.", "tags.first", "byId.*.tag", "tree.children.tag"])(
    "rejects the entry %s",
    (entry) => {
      expect(() => json("events", { schema: Post, asPassed: [entry] })).toThrow(
        `"asPassed" lists "${entry}", which the schema does not declare; write a path such as`,
      );
    },
  );

  test.each<[object, string]>([
    [{ schema: Post, asPassed: "tags" }, '"asPassed" must be an array'],
    [{ schema: Post, asPassed: null }, '"asPassed" must be an array'],
    [{ schema: Post, asPassed: [1] }, '"asPassed[0]" must be a string'],
    [{ schema: Post, asPassed: [""] }, '"asPassed[0]" must not be empty'],
    [{ schema: z3.any(), asPassed: ["#/tags"] }, "write a path such as"],
    [{ schema: type({ tags: "string" }), asPassed: ["tag"] }, "does not declare"],
    [{ schema: toStandardJsonSchema(v.object({ tags: v.string() })), asPassed: ["tag"] }, "does not declare"],
    [{ schema: { type: "object" }, asPassed: ["tags"] }, '"asPassed" requires "schema" to be a Standard Schema'],
    [{ asPassed: ["tags"] }, '"asPassed" requires "schema"'],
  ])("rejects invalid options (%#)", (options, problem) => {
    expect(() => json("events", options)).toThrow(problem);
  });

  test("lists a member that only preprocess reads", () => {
    const schema = z.preprocess(
      (row: { csv: string }) => ({ tags: row.csv.split(",") }),
      z.object({ tags: z.array(z.string()) }),
    );
    expect(stored(schema, { csv: "a,b" }, ["csv"])).toEqual({ csv: "a,b" });
  });

  test("turns off no mask and no stripping", () => {
    const schema = z.object({ card: z.string().transform((card) => card.slice(-4)) });
    expect(stored(schema, { card: "40001111", password }, ["#"])).toEqual({ card: "1111" });
  });
});

describe("catch", () => {
  const card = "4000 1111";
  const Digits = z.string().regex(/^\d+$/);
  const ValibotDigits = v.pipe(v.string(), v.digits());

  test.each<[...Case, expected: unknown]>([
    [
      "a mask",
      z.object({ card: Digits.transform((text) => text.slice(-4)).catch("0000") }),
      { card },
      { card: "0000" },
    ],
    [
      "a renamed member",
      z.object({ a: Digits.catch("0") }).transform(({ a }) => ({ b: +a + 1 })),
      { a: card },
      { a: "0" },
    ],
    ["a conversion", z.array(Digits.transform(Number).catch(0)), ["1", card], ["1", 0]],
    ["a number", z.string().catch("none"), 40001111, "none"],
    ["undefined", z.object({ card: Digits.optional().catch(undefined) }), { card }, {}],
    ["an undefined item", z.array(Digits.optional().catch(undefined)), [card], [null]],
    ["a fallback that the schema would change", z.string().toLowerCase().catch("N/A"), 5, null],
    ["an object in the place of an enum", z.enum(["paid"]).catch("paid"), { card }, "paid"],
    ["Valibot", toStandardJsonSchema(v.object({ card: v.fallback(ValibotDigits, "0") })), { card }, { card: "0" }],
    ["null in Valibot", v.object({ card: v.fallback(v.nullable(ValibotDigits), null) }), { card }, { card: null }],
    ["a single literal", z.literal("***").nullable().catch("***"), card, "***"],
    ["a single literal in Valibot", v.fallback(v.union([v.literal("***"), v.null()]), "***"), card, "***"],
    ["Zod 3", z3.object({ n: z3.number().catch(0) }), { n: card }, { n: 0 }],
    ["a list in Zod 3", z3.array(z3.number()).nullable().catch(null), [card], null],
  ])("publishes the fallback for %s", (_, standard, value, expected) => {
    const { encode, decode } = json("events", { schema: standard });
    expect(stored(standard, value)).toEqual(expected);
    expect(standard["~standard"].validate(value)).toMatchObject({ value: decode?.(encode(value)) });
  });

  test.each<[string, StandardSchema]>([
    ["Zod", z.object({ status: z.enum(["paid"]).optional().catch("paid") })],
    ["Zod's literals", z.object({ status: z.literal("paid").or(z.literal("sent")).catch("paid") })],
    ["Valibot", v.object({ status: v.fallback(v.nullable(v.union([v.picklist(["paid"]), v.literal("sent")])), null) })],
  ])("keeps an unknown value of an enum: %s", (_, schema) => {
    expect(stored(schema, { status: "refunded" })).toEqual({ status: "refunded" });
  });

  test.each<[string, z.ZodType]>([
    ["a random value", z.number().catch(uuid as never)],
    ["a time that JSON does not carry", z.date().catch(() => new Date())],
  ])("rejects a fallback that consumers would generate again: %s", (_, id) => {
    expect(() => stored(z.object({ id }), { id: true })).toThrow("#/id: catch replaces this value");
  });

  test.each([
    [
      "a pipe",
      z
        .string()
        .toLowerCase()
        .pipe(z.enum(["a", "b"])),
    ],
    ["a lazy schema", z.lazy(() => z.enum(["a", "b"]))],
  ])("keeps an unknown value of an enum behind %s", (_, kind) => {
    expect(stored(z.object({ kind: kind.catch("a") }), { kind: "new" })).toEqual({ kind: "new" });
  });

  test("publishes another invalid value if null would be coerced", () => {
    const { encode, decode } = json("events", {
      schema: z.object({
        n: z.coerce
          .number()
          .transform((n) => 1_000 * n)
          .catch(5),
      }),
    });
    expect(decode?.(encode({ n: "n/a" }))).toEqual({ n: 5 });
  });

  test("rejects a valid Date that consumers would replace with the current time", () => {
    const schema = z.object({ at: z.date().catch(() => new Date()) });
    expect(() => stored(schema, { at: new Date(1e12) })).toThrow("z.coerce.date()");
  });

  test("rejects a fallback that selects another branch of a union", () => {
    const schema = z.union([
      z.object({ id: z.literal("0") }).transform(() => "guest"),
      z.object({ id: Digits.catch("0") }),
    ]);
    expect(() => stored(schema, { id: card })).toThrow("#/id: catch replaces this value");
  });

  test("does not hide that JSON has made a valid value invalid", () => {
    const schema = v.fallback(v.nullable(v.object({ n: v.bigint() })), null);
    expect(() => stored(schema, { n: 1n })).toThrow("#/n: JSON turns a bigint into a string");
  });
});

const orUuid = (id: string | null) => id ?? uuid();

test.each<[...Case, name: string]>([
  ["null in Valibot", v.object({ id: v.nullish(v.string(), uuid) }), { id: null }, "id"],
  ["null in Zod", z.object({ id: z.string().nullable().transform(orUuid) }), { id: null }, "id"],
  ["null in ArkType", type({ id: type("string | null").pipe(orUuid) }), { id: null }, "id"],
  ["null, as a time", v.object({ at: v.nullish(v.number(), Date.now) }), { at: null }, "at"],
  [
    "null that is renamed",
    z3.object({ id: z3.string().nullish() }).transform(({ id }) => ({ key: id ?? uuid() })),
    { id: null },
    "id",
  ],
  [
    "null whose name changes case",
    v.pipe(
      v.object({ sent_at: v.nullish(v.number(), Date.now) }),
      v.transform((row) => ({ sentAt: row.sent_at })),
    ),
    { sent_at: null },
    "sent_at",
  ],
  ["catch", z.object({ id: z.uuid().catch(uuid) }), { id: 5 }, "id"],
  ["catch in Zod 3", z3.object({ id: z3.string().catch(uuid) }), { id: 5 }, "id"],
  ["catch, for a missing member", z.object({ id: z.uuid().catch(uuid) }), {}, "id"],
  ["catch, for a missing time", v.object({ at: v.fallback(v.number(), Date.now) }), {}, "at"],
  [
    "catch, for a missing ISO time",
    z3.object({
      at: z3
        .string()
        .datetime()
        .catch(() => new Date().toJSON()),
    }),
    {},
    "at",
  ],
])("publishes the value that is generated for %s", (_, standard, value, name) => {
  const { encode, decode } = json("events", { schema: standard });
  const bytes = encode(value);
  const published = JSON.parse(new TextDecoder().decode(bytes));
  expect(Object.keys(published)).toEqual([name]);
  expect(Object.values(decode?.(bytes) as object)).toEqual([published[name]]);
});

test("null stays if a transform replaces it with a constant", () => {
  const n = z
    .number()
    .nullish()
    .transform((value) => value ?? 0);
  expect(stored(z.object({ n }), { n: null })).toEqual({ n: null });
});

test("null stays for a constant default", () => {
  expect(stored(v.object({ unit: v.nullish(v.string(), "ct") }), { unit: null })).toEqual({ unit: null });
});
