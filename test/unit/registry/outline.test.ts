// What brokers accept of a generated definition, on a new subject and on one whose versions have no outline.

import * as library from "@cfworker/json-schema";
import { toStandardJsonSchema } from "@valibot/to-json-schema";
import { type } from "arktype";
import * as fc from "fast-check";
import * as v from "valibot";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { z } from "zod";
import { z as zod44 } from "zod-4.4";
import { type Compatibility, connect, type Danube, json, registerSchema } from "../../../src/entries/main.ts";
import { type EmbeddedBroker, startBroker } from "../../../src/entries/testing.ts";
import { withSharedOutline } from "../../../src/schema/json/outline.ts";
import { withoutOutline } from "../../../src/schema/json/outline-link.ts";
import { check, choices } from "../../support/property.ts";
import { createJsonChanges } from "./strict/json-changes.ts";
import { type Library, libraries } from "./strict/json-libraries.ts";

let broker: EmbeddedBroker;
let danube: Danube;
const warnings: string[] = [];

beforeAll(async () => {
  broker = await startBroker();
  danube = connect({
    brokers: broker.urls,
    onEvent: (event) => event.type === "warning" && warnings.push(event.code),
  });
});
afterAll(async () => {
  await danube.close();
  await broker.close();
});

const definitionOf = (schema: object) => json("s", { schema }).definition as string;
const of = (member: z.ZodType, others: z.ZodRawShape = {}) => z.object({ id: z.string(), member, ...others });
const note = { note: z.string().optional() };
const Address = z.object({ city: z.string() });
const event = (name: string, members = {}) => z.object({ type: z.literal(name), id: z.string(), ...members });
const events = (...more: ReturnType<typeof event>[]) => z.discriminatedUnion("type", [event("placed"), ...more]);

function tree(members: z.ZodRawShape): z.ZodType {
  const node: z.ZodType = z.object({ ...members, children: z.array(z.lazy(() => node)) });
  return node;
}

async function subjectWith(definition: string, mode: Compatibility = "backward"): Promise<string> {
  const subject = crypto.randomUUID();
  await danube.schemas.register(subject, { type: "json_schema", definition });
  await danube.schemas.setCompatibility(subject, mode);
  warnings.length = 0;
  return subject;
}

const brokerAccepts = async (subject: string, schema: object) =>
  (await danube.schemas.check(subject, { type: "json_schema", definition: definitionOf(schema) })).compatible;

// biome-ignore format: a table
const safeEdits: [name: string, before: object, after: object][] = [
  ["a nullable object gains an optional member", of(Address.nullable()), of(Address.extend(note).nullable())],
  ["a nullable enum gains a value", of(z.enum(["a", "b"]).nullable()), of(z.enum(["a", "b", "c"]).nullable())],
  ["an integer becomes nullable", of(z.int()), of(z.int().nullable())],
  ["an enum with a fallback gains a value", of(z.enum(["a"]).catch("a")), of(z.enum(["a", "b"]).catch("a"))],
  ["a string may also be a list", of(z.string()), of(z.string().or(z.array(z.string()).max(2)))],
  ["a number is coerced", of(z.number()), of(z.coerce.number())],
  ["an object becomes loose", of(Address), of(Address.loose())],
  ["an item of a tuple becomes nullable", of(z.tuple([z.int()])), of(z.tuple([z.int().nullable()]))],
  ["the items of an array change", of(z.array(Address.nullable())), of(z.array(Address.extend(note).nullable()))],
  ["a strict object changes", of(Address.nullable()).strict(), of(Address.extend(note).nullable()).strict()],
  ["a union gains an event", events(event("paid")), events(event("paid"), event("shipped"))],
  ["an event gains an optional member", events(event("paid")), events(event("paid", note))],
  ["an event becomes a union", event("placed"), events(event("paid"))],
  ["a union's limit rises", of(z.string().max(3).or(z.email().max(5))), of(z.string().max(9).or(z.email().max(5)))],
  ["a recursive schema changes", tree({ at: Address.nullable() }), tree({ at: Address.extend(note).nullable() })],
  ["Valibot's length falls", toStandardJsonSchema(v.pipe(v.string(), v.minLength(5))), toStandardJsonSchema(v.pipe(v.string(), v.minLength(3)))],
  ["ArkType's union grows", type({ a: "'x' | null" }), type({ a: "'x' | 'y' | null" })],
  ["ArkType's cycle changes", type.module({ node: { a: "string | null", "next?": "node" } }).node, type.module({ node: { a: "string | null | number", "next?": "node" } }).node],
];

describe("the broker", () => {
  test.each(safeEdits)("accepts that %s", async (_, before, after) => {
    expect(await brokerAccepts(await subjectWith(definitionOf(before)), after)).toBe(true);
  });

  test.each<[string, object, object]>([
    ["a nullable object requires a member", of(Address.nullable()), of(Address.extend({ zip: z.int() }).nullable())],
    ["a nullable enum loses a value", of(z.enum(["a", "b"]).nullable()), of(z.enum(["a"]).nullable())],
    ["a union loses an event", events(event("paid"), event("shipped")), events(event("paid"))],
    ["a tuple's items change their type", of(z.tuple([z.int()])), of(z.tuple([z.string()]))],
    ["a recursive schema changes a type", tree({ at: Address.nullable() }), tree({ at: z.int().nullable() })],
  ])("refuses that %s", async (_, before, after) => {
    expect(await brokerAccepts(await subjectWith(definitionOf(before)), after)).toBe(false);
  });
});

describe("a definition has no outline", () => {
  test("if brokers can compare it", () => {
    expect(definitionOf(of(z.array(z.email()).describe("Recipients")))).not.toContain("$ref");
  });

  test("if the application has written it", () => {
    const jsonSchema = { anyOf: [{ type: "string" }, { type: "null" }] };
    expect(json("s", { schema: z.string().nullable(), jsonSchema }).definition).toBe(JSON.stringify(jsonSchema));
  });

  test("if it would become too large to register", () => {
    const values = Array.from({ length: 15_000 }, (_, i) => `value${i}`);
    expect(definitionOf(z.enum(values).nullable())).not.toContain("$ref");
  });

  test("in a draft whose references replace the keywords beside them", () => {
    const generated = { $schema: "http://json-schema.org/draft-07/schema#", not: { type: "null" } };
    const jsonSchema = { input: () => generated };
    const standard = { version: 1, vendor: "other", validate: (value: unknown) => ({ value }), jsonSchema };
    expect(definitionOf({ "~standard": standard })).toBe(JSON.stringify(generated));
  });
});

test.each(["Zod", "Valibot", "ArkType"])("%s: an outline changes no verdict", { tags: "slow" }, async (name) => {
  const generate = await createJsonChanges(libraries[name] as Library);
  // The client's own validator skips outlines.
  const validatorOf = (definition: string) => new library.Validator(JSON.parse(definition));
  let accepted = 0;
  const property = fc.property(choices, (createRandom) => {
    const change = generate(createRandom());
    let definitions: string[];
    try {
      definitions = change.create().map(({ definition }) => definition as string);
    } catch {
      return;
    }
    const stringify = (_: string, value: unknown) => (typeof value === "bigint" ? String(value) : value);
    const values = Array.from({ length: 10 }, () => JSON.parse(JSON.stringify(change.sample(), stringify)));
    for (const [i, definition] of definitions.entries()) {
      const plain = withoutOutline(definition);
      const shared = withSharedOutline(plain, definitions[1 - i] as string) as string;
      const [expected, ...verdicts] = [plain, definition, shared]
        .map(validatorOf)
        .map((validator) => values.map((value) => validator.validate(value).valid));
      expect(verdicts, change.description).toEqual([expected, expected]);
      accepted += expected?.filter(Boolean).length ?? 0;
    }
  });
  await check(property, 300);
  expect(accepted).toBeGreaterThan(1_000);
});

describe("a subject whose version has no outline", () => {
  const earlier = (schema: object, mode?: Compatibility) => subjectWith(withoutOutline(definitionOf(schema)), mode);
  const deploy = (subject: string, schema: object, strict?: boolean) =>
    registerSchema(danube, json(subject, { schema }), { strict });
  const latestOf = async (subject: string) => (await danube.schemas.latest(subject)).definition;
  const [before, after] = [of(Address.nullable()), of(Address.extend(note).nullable())];

  test.each(safeEdits)("keeps that version, accepts that %s, and rolls back", async (_, before, after) => {
    const subject = await earlier(before);
    const results = [];
    for (const schema of [before, after, after, before]) {
      const { version, isNewVersion } = await deploy(subject, schema);
      await danube.createProducer({ topic: `/default/${subject}`, schema: json(subject, { schema, register: false }) });
      results.push(`${version} ${isNewVersion}`);
    }
    expect([results, warnings]).toEqual([["1 false", "2 true", "2 false", "1 false"], []]);
    expect(withoutOutline(await latestOf(subject))).toBe(withoutOutline(definitionOf(after)));
  });

  test("accepts the generated definition through the registry's own methods", async () => {
    const subject = await subjectWith(withoutOutline(definitionOf(of(Address.nullable()))));
    const register = (schema: object) =>
      danube.schemas.register(subject, { type: "json_schema", definition: definitionOf(schema) });
    expect(await brokerAccepts(subject, of(Address.nullable()))).toBe(true);
    expect(await register(of(Address.nullable()))).toMatchObject({ version: 1, isNewVersion: false });
    expect(await register(of(Address.nullable(), note))).toMatchObject({ version: 2 });
    const breaking = of(Address.nullable(), { total: z.number() });
    expect(await brokerAccepts(subject, breaking)).toBe(false);
    await expect(register(breaking)).rejects.toMatchObject({ code: "SCHEMA_INCOMPATIBLE" });
  });

  test("registers a new default", async () => {
    const priced = (currency: string) => of(Address.nullable(), { currency: z.string().default(currency) });
    const subject = await subjectWith(withoutOutline(definitionOf(priced("EUR"))));
    expect(await registerSchema(danube, json(subject, { schema: priced("USD") }))).toMatchObject({ version: 2 });
  });

  test('keeps that version in the mode "none", but registers a new description', async () => {
    const subject = await earlier(before, "none");
    expect(await deploy(subject, before)).toMatchObject({ version: 1 });
    expect(await deploy(subject, before.describe("An order"))).toMatchObject({ version: 2 });
  });

  test("gets no outline while the broker needs none, so that earlier releases recognize the version", async () => {
    const subject = await earlier(before, "full");
    await deploy(subject, before.extend(note));
    expect(await latestOf(subject)).toBe(withoutOutline(definitionOf(before.extend(note))));
  });

  test.each(["backward", "forward", "full"] as const)('evolves in the mode "%s", which it keeps', async (mode) => {
    const subject = await earlier(before, mode);
    const schema = json(subject, { schema: after, register: "evolve" });
    await danube.createProducer({ topic: `/default/${subject}`, schema });
    expect(await danube.schemas.latest(subject)).toMatchObject({ version: 2, compatibility: mode });
  });

  test("still has its other members compared, and all of them from the next version on", async () => {
    const subject = await earlier(before);
    await deploy(subject, after);
    expect(await brokerAccepts(subject, after.extend({ id: z.number() }))).toBe(false);
    await deploy(subject, after.extend(note));
    expect(await latestOf(subject)).toBe(definitionOf(after.extend(note)));
  });

  test.each([
    ["breaking", of(Address.extend({ zip: z.string() }).nullable())],
    ["doubtful", of(z.object({ city: z.url() }).nullable())],
  ])("hides no %s edit from the broker, even without the strict check", async (_, schema) => {
    const subject = await earlier(before);
    await expect(deploy(subject, schema, false)).rejects.toThrow(/^RegisterSchema.*not backward compatible/);
    expect(await danube.schemas.versions(subject)).toHaveLength(1);
  });

  test("names the way out if the broker accepts no form, which is needed only once", async () => {
    const subject = await earlier(events(event("paid")), "full");
    await expect(deploy(subject, events(event("paid", note)))).rejects.toThrow(
      new RegExp(`satisfies the mode "full".*schema compatibility ${subject} none.*restore the mode`),
    );
    await danube.schemas.setCompatibility(subject, "none");
    await deploy(subject, events(event("paid", note)));
    await danube.schemas.setCompatibility(subject, "full");
    const next = events(event("paid", { ...note, tip: z.int().optional() }));
    expect(await deploy(subject, next)).toMatchObject({ version: 3 });
  });

  test("reports another type as the broker does", async () => {
    await danube.schemas.register("text", { type: "string" });
    await danube.schemas.setCompatibility("text", "none");
    await expect(deploy("text", before)).rejects.toThrow("holds string schemas");
  });

  test("registers a wrapper's own definition as it is", async () => {
    const subject = await earlier(before);
    const wrapper = { ...json(subject, { schema: before }), definition: "{}" };
    await danube.schemas.setCompatibility(subject, "none");
    await registerSchema(danube, wrapper);
    expect(await latestOf(subject)).toBe("{}");
  });
});

describe("after an update of the library", () => {
  const order = (zod: typeof z) => zod.strictObject({ id: zod.uuid(), to: zod.email(), at: zod.tuple([zod.int()]) });
  const old = zod44 as unknown as typeof z;

  test.each<[string, (zod: typeof z) => object]>([
    ["a Zod schema", order],
    ["the result of z.toJSONSchema()", (zod) => zod.toJSONSchema(order(zod))],
    ["a schema that is now written differently", (zod) => order(zod).extend({ note: zod.string().nullable() })],
  ])("%s keeps its version in the strictest mode", async (_, create) => {
    const subject = await subjectWith(withoutOutline(definitionOf(create(old))), "full");
    const registration = await registerSchema(danube, json(subject, { schema: create(z) }));
    expect([registration.version, registration.isNewVersion, warnings]).toEqual([1, false, []]);
  });

  const valibot = (action: v.GenericValidation<string>) =>
    toStandardJsonSchema(v.object({ field: v.pipe(v.string(), action) }));
  const uuid = String.raw`[\da-f]{8}-[\da-f]{4}-[1-8][\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}`;
  const nil = { const: "00000000-0000-0000-0000-000000000000", format: "uuid" };
  const octet = "(?:[0-9]|[1-9][0-9]|1[0-9][0-9]|2[0-4][0-9]|25[0-5])";

  // As ArkType 2.1 and Valibot 1.2 generate them.
  // biome-ignore format: a table
  test.each<[string, object, object]>([
    ["email", { type: "string", format: "email", pattern: String.raw`^[\w%+.-]+@[\d.A-Za-z-]+\.[A-Za-z]{2,}$` }, type({ field: "string.email" })],
    ["UUID", { anyOf: [{ type: "string", format: "uuid", pattern: uuid }, nil], format: "uuid" }, type({ field: "string.uuid" })],
    ["IPv4 address", { type: "string", format: "ipv4", pattern: `^(${octet}[.]){3}${octet}$` }, type({ field: "string.ip.v4" })],
    ["hexadecimal number", { type: "string", pattern: String.raw`^(?:0[hx])?[\da-fA-F]+$` }, valibot(v.hexadecimal())],
    ["octal number", { type: "string", pattern: "^(?:0o)?[0-7]+$" }, valibot(v.octal())],
    ["ULID", { type: "string", pattern: String.raw`^[\da-hjkmnp-tv-zA-HJKMNP-TV-Z]{26}$` }, valibot(v.ulid())],
  ])("another library's %s deploys and evolves", async (_, field, schema) => {
    const definition = JSON.stringify({ type: "object", properties: { field }, required: ["field"] });
    const [deployed, evolved] = [await subjectWith(definition), await subjectWith(definition)];
    await registerSchema(danube, json(deployed, { schema }));
    await danube.createProducer({ topic: `/default/${deployed}`, schema: json(deployed, { schema }) });
    await danube.createProducer({ topic: `/default/${evolved}`, schema: json(evolved, { schema, register: "evolve" }) });
    expect(warnings).toEqual([]);
  });
});
