import { Buffer } from "node:buffer";
import { toStandardJsonSchema } from "@valibot/to-json-schema";
import { scope, type } from "arktype";
import * as fc from "fast-check";
import * as v from "valibot";
import { expect, test } from "vitest";
import { z } from "zod";
import * as mini from "zod/mini";
import { json, type StandardSchema } from "../../../src/entries/main.ts";
import { check } from "../../support/property.ts";
import { build, grammarsWithExtras, schemasOf } from "./standard-arbitraries.ts";

const stored = (schema: StandardSchema, value: unknown) =>
  new TextDecoder().decode(json("events", { schema }).encode(value));

test.each(Object.entries(grammarsWithExtras))(
  "%s: no stripped member is stored, and consumers receive the library's output",
  (_, grammar) => {
    const cases = schemasOf(grammar).chain(({ source, values }) => fc.tuple(fc.constant(source), values, fc.boolean()));
    return check(
      fc.property(cases, ([source, value, isWrapped]) => {
        const standard = build(source, isWrapped);
        const result = standard["~standard"].validate(structuredClone(value)) as { value?: unknown; issues?: unknown };
        fc.pre(!result.issues);
        const schema = json("events", { schema: standard });
        const bytes = schema.encode(value);
        expect(schema.decode?.(bytes)).toEqual(result.value);
        const countExtras = (text: string) => text.split("EXTRA").length;
        expect(countExtras(new TextDecoder().decode(bytes))).toBe(countExtras(JSON.stringify(result.value)));
      }),
      150,
    );
  },
);

class Hidden {
  readonly #content: unknown;
  constructor(content: unknown) {
    this.#content = content;
  }
  get content(): unknown {
    return this.#content;
  }
}

const User = z.object({ id: z.string() });
const ValibotUser = v.object({ id: v.string() });
const ArkUser = type({ "+": "delete", id: "string" });
const Tree: z.ZodType = z.lazy(() => z.object({ id: z.string(), child: Tree.optional() }));
const hide = (content: unknown) => new Hidden(content);
type Row = Record<string, unknown>;

test.each<[string, StandardSchema]>([
  ["zod/mini", mini.object({ id: mini.string() })],
  ["a recursive schema", Tree],
  ["a transform to a class", User.transform(hide)],
  [
    "a Valibot transform to a class",
    toStandardJsonSchema(
      v.pipe(
        ValibotUser,
        v.transform((user) => hide(user)),
      ),
    ),
  ],
  ["an ArkType morph to a class", ArkUser.pipe(hide)],
  ["a preprocess that deletes it", z.preprocess(({ secret: _, ...row }: Row) => row, User)],
  [
    "a preprocess that adds a random member",
    z.preprocess((row: Row) => ({ ...row, n: Math.random() }), User.extend({ n: z.number() })),
  ],
  [
    "a transform that adds the time",
    User.partial().transform((user) => ({ ...user, day: new Date().toISOString().slice(0, 10) })),
  ],
  ["a Valibot pipe of two objects", v.pipe(v.looseObject({}), ValibotUser as never)],
  ["another library", { "~standard": { validate: (row) => ({ value: { id: Object(row).id } }) } }],
  [
    "another library that outputs a URL",
    { "~standard": { validate: (row) => ({ value: new URL(`urn:${Object(row).id}`) }) } },
  ],
])("does not publish an undeclared member with %s", (_, schema) => {
  expect(stored(schema, { id: "u-1", secret: "x" })).toBe('{"id":"u-1"}');
});

test.each<[string, StandardSchema, Row]>([
  ["renames", z.preprocess((row: Row) => ({ ...row, id: row["key"] }), User), { key: "a" }],
  ["defaults to the same value", z.preprocess((row: Row) => ({ id: row["key"] ?? "a" }), User), { key: "a" }],
  [
    "moves out of an object",
    z.preprocess((row: Row) => ({ id: Object(row["user"]).key }), User),
    { user: { key: "a" } },
  ],
])("keeps a member that a preprocess %s", (_, standard, value) => {
  const schema = json("events", { schema: standard });
  expect(JSON.parse(new TextDecoder().decode(schema.encode({ ...value, secret: "x" })))).toEqual(value);
});

test("does not publish the items that a Valibot tuple strips", () => {
  expect(stored(v.tuple([v.string()]), ["a", "x"])).toBe('["a"]');
  expect(stored(v.looseTuple([v.string()]), ["a", "x"])).toBe('["a","x"]');
});

test("keeps a member that the first schema of a pipe requires", () => {
  const schema = z.looseObject({ version: z.literal(1) }).pipe(User as never);
  expect(stored(schema, { version: 1, id: "a", secret: "x" })).toBe('{"version":1,"id":"a"}');
});

test("rejects a value that matches another branch once it is stripped", () => {
  const schema = z.union([User.strict().transform(() => "strict"), User]);
  expect(() => stored(schema, { id: "a", secret: "x" })).toThrow("matches another branch of a union");
  expect(stored(z.union([User.strict(), User]), { id: "a", secret: "x" })).toBe('{"id":"a"}');
});

test("a stripped member may hold what JSON cannot, and the caller's value is unchanged", () => {
  const row = { id: "a", hash: Buffer.from("x"), score: Number.NaN, tags: new Set([1]), error: new Error("x") };
  expect(stored(User, Object.freeze(row))).toBe('{"id":"a"}');
});

test.each([Buffer.from("x"), new Error("x"), Number.NaN, new Date(Number.NaN)])(
  "an untyped member rejects %s",
  (id) => {
    expect(() => stored(z.object({ id: z.unknown() }), { id })).toThrow(/payload\.id|#\/id/);
  },
);

test("rejects NaN in an untyped member that a transform moves", () => {
  const schema = z.object({ id: z.unknown() }).transform(({ id }) => ({ moved: id }));
  expect(() => stored(schema, { id: Number.NaN })).toThrow("#/id: JSON cannot represent NaN");
});

test("rejects JSON.rawJSON(), and keeps the digits that toJSON returns", () => {
  const id = (JSON as unknown as { rawJSON(text: string): unknown }).rawJSON("1234567890123456789");
  const schema = z.object({ id: z.unknown() });
  expect(() => stored(schema, { id })).toThrow("#/id: JSON.rawJSON() is not supported");
  expect(stored(schema, { id: { toJSON: () => id }, secret: "x" })).toBe('{"id":1234567890123456789}');
});

test("does not publish what a transform adds to a loose object, but fills in a generated default", () => {
  const today = () => new Date().toISOString().slice(0, 10);
  const schema = z
    .looseObject({ id: z.string().default(() => crypto.randomUUID()) })
    .transform((row) => ({ ...row, audit: { day: today(), token: "secret" } }));
  expect(JSON.parse(stored(schema, {}))).toEqual({ id: expect.any(String) });
});

test.each<[string, (items: unknown[]) => unknown]>([
  ["Set", (items) => new Set(items)],
  ["Map", (items) => new Map(items.entries())],
])("checks the contents of a %s that a transform builds", (_, collect) => {
  const listOf = (item: z.ZodType) => z.array(item).transform(collect);
  const dates = [new Date(1)];
  expect(() => stored(listOf(z.date().catch(new Date(0))), dates)).toThrow("#/0: JSON turns a Date into a string");
  for (const item of [z.date(), z.coerce.date(), z.iso.datetime(), z.unknown()]) {
    expect(stored(listOf(item), dates)).toBe(JSON.stringify(dates));
  }
});

test("publishes the fallback for an unknown branch", () => {
  const branch = (name: string) => z.object({ type: z.literal(name) });
  const schema = z.discriminatedUnion("type", [branch("paid"), branch("sent")]).catch({ type: "paid" });
  expect(stored(schema, { type: "paid", secret: "x" })).toBe('{"type":"paid"}');
  expect(stored(schema, { type: "refunded", total: 5 })).toBe('{"type":"paid"}');
});

test("applies a Valibot transform once, even if it modifies its argument before a date is checked", () => {
  const toCents = v.transform((row: { total: number }) => Object.assign(row, { total: `${row.total * 100}` }));
  const schema = json("events", { schema: v.pipe(v.any(), toCents, v.object({ total: v.string(), at: v.date() })) });
  const at = new Date(1);
  expect(schema.decode?.(schema.encode({ total: 2, at }))).toEqual({ total: "200", at });
});

test("fills in a generated default of a pipe's second schema", () => {
  const order = z.object({ id: z.string().default(() => crypto.randomUUID()), at: z.number().default(Date.now) });
  const schema = z.looseObject({ version: z.literal(1).optional() }).pipe(order as never);
  expect(JSON.parse(stored(schema, {}))).toEqual({ id: expect.any(String), at: expect.any(Number) });
});

test.each<[string, (input: Row) => boolean, Row]>([
  ["reads", (input) => input["version"] === 2, { version: 2 }],
  ["tests for", (input) => "cents" in input, { cents: true }],
  ["owns", (input) => Object.hasOwn(input, "cents"), { cents: true }],
  ["finds in an array", (input) => Object(input["tags"])[1]?.unit === "ct", { tags: [{}, { unit: "ct" }] }],
])("keeps a member that a Valibot lazy getter %s", (_, isCents, selector) => {
  const Cents = v.object({ amount: v.number() });
  const Euros = v.object({
    amount: v.pipe(
      v.number(),
      v.transform((euros) => euros * 100),
    ),
  });
  const schema = json("events", {
    schema: v.lazy((input) => (isCents(input as Row) ? Cents : Euros)),
    asPassed: ["tags"],
  });
  const bytes = schema.encode(Object.freeze({ ...selector, amount: 500, secret: "x" }));
  expect(JSON.parse(new TextDecoder().decode(bytes))).toEqual({ ...selector, amount: 500 });
  expect(schema.decode?.(bytes)).toEqual({ amount: 500 });
});

test.each<[string, (count: () => boolean) => StandardSchema]>([
  [
    "Zod",
    (count) => {
      const Node: z.ZodType = z.lazy(() =>
        z.union([z.object({ t: z.literal("leaf") }).refine(count), z.object({ t: z.literal("not"), of: Node })]),
      );
      return Node;
    },
  ],
  [
    "Zod records",
    (count) => {
      const Node: z.ZodType = z.lazy(() =>
        z.union([z.literal("not"), z.literal("leaf").refine(count), z.array(Node), z.record(z.string(), Node)]),
      );
      return Node;
    },
  ],
  [
    "Valibot",
    (count) => {
      const leaf = v.object({ t: v.literal("leaf"), n: v.optional(v.pipe(v.number(), v.check(count)), 1) });
      const Node: v.GenericSchema = v.lazy(() => v.variant("t", [leaf, v.object({ t: v.literal("not"), of: Node })]));
      return Node;
    },
  ],
  [
    "ArkType",
    (count) =>
      scope({
        leaf: type({ t: "'leaf'", "+": "delete" }).narrow(count),
        not: { t: "'not'", of: "node" },
        node: "leaf | not",
      }).export().node,
  ],
])("%s: a recursive union is not validated again at each level", (_, create) => {
  let validations = 0;
  const schema = create(() => ++validations > 0);
  const value = Array.from({ length: 40 }).reduce((of) => ({ t: "not", of }), { t: "leaf" });
  expect(stored(schema, value)).toBe(JSON.stringify(value));
  expect(validations).toBeGreaterThan(0);
  expect(validations).toBeLessThan(10);
});

test.each<[string, (count: () => boolean) => StandardSchema]>([
  [
    "Zod",
    (count) => {
      const Node: z.ZodType = z.lazy(() =>
        z.union([z.object({ or: Node }), z.object({ not: Node }), z.object({ leaf: z.number().refine(count) })]),
      );
      return Node;
    },
  ],
  [
    "Valibot",
    (count) => {
      const leaf = v.object({ leaf: v.pipe(v.number(), v.check(count)) });
      const Node: v.GenericSchema = v.lazy(() => v.union([leaf, v.object({ not: Node })]));
      return Node;
    },
  ],
  [
    "ArkType",
    (count) =>
      scope({
        leaf: { leaf: type.number.narrow(count), "+": "delete" },
        not: { not: "node", "leaf?": "never", "+": "delete" },
        node: "leaf | not",
      }).export().node,
  ],
])("%s: a recursive union without a discriminator is not validated again at each level", (_, create) => {
  let validations = 0;
  const schema = create(() => ++validations > 0);
  const nest = (leaf: object) => Array.from({ length: 40 }).reduce((not) => ({ not }), leaf);
  schema["~standard"].validate(nest({ leaf: 1 }));
  const perValidation = validations;
  expect(stored(schema, nest({ leaf: 1, secret: "x" }))).toBe(JSON.stringify(nest({ leaf: 1 })));
  expect(validations).toBeLessThan(10 * perValidation);
});

test.each<[string, z.ZodType | v.GenericSchema]>([
  ["optional", z.string().optional()],
  ["default", z.string().default("a")],
  ["lazy union", z.lazy(() => z.union([z.number(), z.string().optional()]))],
  ["Valibot optional", v.optional(v.string())],
  ["Valibot nullish", v.nullish(v.string())],
  ["Valibot exact optional", v.exactOptional(v.string())],
  ["Valibot fallback", v.fallback(v.string(), "a")],
])("a missing %s member does not rule out its branch of a union", (_, note) => {
  const schema =
    note instanceof z.ZodType
      ? z.union([z.object({ a: z.number(), note }), z.object({ b: z.number() })])
      : v.union([v.object({ a: v.number(), note }), v.object({ b: v.number() })]);
  expect(JSON.parse(stored(schema, { a: 1, b: 2 }))).toEqual({ a: 1 });
});

test("a missing member that Zod 4.3 accepts for its optional output does not rule out its branch", () => {
  const blankToUndefined = z.string().transform((text) => text || undefined);
  const note = blankToUndefined.pipe(z.email().optional());
  // Later versions ignore a missing member's issues only if its input is optional too.
  Object.defineProperty(note._zod, "optin", { value: "optional" });
  const schema = z.union([z.object({ a: z.number(), note }), z.object({ b: z.number() })]);
  expect(schema.parse({ a: 1, b: 2 })).toEqual({ a: 1 });
  expect(stored(schema, { a: 1, b: 2 })).toBe('{"a":1}');
  expect(stored(schema, { a: 1, secret: "x" })).toBe('{"a":1}');
});

test("calls a recursive preprocess function a few times for each level", () => {
  let calls = 0;
  const Node: z.ZodType = z.lazy(() => z.preprocess((node) => ++calls && node, z.object({ next: Node.optional() })));
  const nest = (members: object) => Array.from({ length: 12 }).reduce((next) => ({ next, ...members }), {});
  expect(stored(Node, nest({ secret: "x" }))).toBe(JSON.stringify(nest({})));
  expect(calls).toBeLessThan(10 * 12);
});

test("does not try the keys of a dictionary one by one", () => {
  let calls = 0;
  const toList = (row: Row) => ++calls && Object.keys(Object(row["stock"]));
  const stock = Object.fromEntries(Array.from({ length: 500 }, (_, i) => [`sku-${i}`, 1]));
  const schema = z.preprocess((row: Row) => ({ skus: toList(row) }), z.object({ skus: z.array(z.string()) }));
  expect(JSON.parse(stored(schema, { stock, secret: "x" }))).toEqual({ stock });
  expect(calls).toBeLessThan(30);
});

test("refuses a deleted member that an ArkType filter requires", () => {
  const schema = ArkUser.filter((user) => "version" in user);
  expect(() => stored(schema, { id: "a", version: 2, secret: "x" })).toThrow("#/version: a transform removes");
});
