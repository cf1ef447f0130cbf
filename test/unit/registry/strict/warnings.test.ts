// What strict registration says when it cannot tell, and the safe deployments for which it says nothing.

import * as v from "valibot";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { z } from "zod";
import * as mini from "zod/mini";
import { type AvroEncoding, avro } from "../../../../src/entries/avro.ts";
import { connect, type Danube, json, registerSchema, type Schema, text } from "../../../../src/entries/main.ts";
import { type EmbeddedBroker, startBroker } from "../../../../src/entries/testing.ts";

type Release = (subject: string) => Schema<never, unknown>;

let broker: EmbeddedBroker;
let danube: Danube;
const warnings: string[] = [];

beforeAll(async () => {
  broker = await startBroker();
  danube = connect({
    brokers: broker.urls,
    onEvent: (event) => event.type === "warning" && warnings.push(`${event.code}: ${event.message}`),
  });
});
afterAll(async () => {
  await danube.close();
  await broker.close();
});

/** Resolves with the error or the warnings of a deployment. */
async function deploy(schema: Schema<never, unknown>): Promise<string> {
  await registerSchema(danube, schema).catch((error) => warnings.push(`${error.code}: ${error.message}`));
  return warnings.splice(0).join("\n");
}

async function deployAll(...releases: Release[]): Promise<string[]> {
  const subject = crypto.randomUUID();
  const results: string[] = [];
  for (const release of releases) {
    results.push(await deploy(release(subject)));
  }
  return results;
}

const oneWarning = (about: string) => expect.stringMatching(new RegExp(`^SCHEMA_IGNORED: .*${about}.*; .+$`));
const zod =
  (due: z.ZodType, others: z.ZodRawShape = {}): Release =>
  (subject) =>
    json(subject, { schema: z.object({ id: z.uuid(), order: z.object({ due }), ...others }) });
const record =
  (type: unknown, encoding: AvroEncoding = "datum", doc?: string): Release =>
  (subject) =>
    avro(subject, { schema: { type: "record", name: "Order", doc, fields: [{ name: "due", type }] }, encoding });
const decimal = { type: "bytes", logicalType: "decimal", precision: 9, scale: 2 };

test.each<[string, Release, Release]>([
  ["a number becomes a date", zod(z.number()), zod(z.date())],
  ["a string becomes a bigint", zod(z.string()), zod(z.bigint())],
  ["a date is no longer nullable", zod(z.date().nullable()), zod(z.date())],
  ["a tuple's string becomes a URL", zod(z.tuple([z.string(), z.int()])), zod(z.tuple([z.url(), z.int()]))],
  ["a record's values become dates", zod(z.record(z.string(), z.number())), zod(z.record(z.string(), z.date()))],
  ["a fallback hides another type", zod(z.number()), zod(z.string().catch(""))],
  ["a coercion becomes a fallback", zod(z.coerce.string()), zod(z.string().catch(""))],
  ["any value becomes a string with a fallback", zod(z.unknown()), zod(z.string().catch(""))],
  ["a tuple gains an untyped item", zod(z.tuple([z.int()])), zod(z.tuple([z.int(), z.unknown()]))],
  ["a long becomes a double", record("long"), record("double")],
  ["an int is declared a date", record("int"), record({ type: "int", logicalType: "date" })],
  ["a string becomes bytes in JSON", record("string", "json"), record("bytes", "json")],
])("warns once if %s, and not for the repeated deployment or the rollback", async (_, before, after) => {
  expect(await deployAll(before, after, after, before)).toEqual(["", oneWarning("due"), "", ""]);
});

test.each<[string, Release, Release]>([
  ["a date becomes nullable", zod(z.date()), zod(z.date().nullable())],
  ["a date is added beside a URL", zod(z.url()), zod(z.url(), { at: z.date().optional() })],
  ["a URL becomes any string", zod(z.url()), zod(z.string())],
  ["a URL loses its prefix", zod(z.url().startsWith("https")), zod(z.url())],
  ["a string gains a fallback", zod(z.string()), zod(z.string().catch(""))],
  ["a number is coerced", zod(z.number()), zod(z.coerce.number())],
  ["an object becomes loose", zod(z.object({ a: z.int() })), zod(z.looseObject({ a: z.int() }))],
  ["a long is declared a timestamp", record("long"), record({ type: "long", logicalType: "timestamp-millis" })],
  ["an int becomes a double", record("int"), record("double")],
  ["a string becomes bytes", record("string"), record("bytes")],
])("is silent if %s", async (_, before, after) => {
  expect(await deployAll(before, after)).toEqual(["", ""]);
});

test("leaves a format that a hand-written schema gains to the broker, which refuses it", async () => {
  const withFormat =
    (format?: string): Release =>
    (subject) =>
      json(subject, { schema: { type: "string", format } });
  expect(await deployAll(withFormat(), withFormat("uri"))).toEqual([
    "",
    expect.stringMatching(/^SCHEMA_INCOMPATIBLE: RegisterSchema .*'format'/),
  ]);
});

test.each<[string, Release, Release, string]>([
  ["a string becomes a decimal", record("string"), record(decimal), "read as decimal"],
  ["nullable bytes become a decimal", record(["null", "bytes"]), record(["null", decimal]), "read as null or decimal"],
  ["a decimal becomes a string", record(decimal), record("string"), "written as decimal"],
  ["a decimal becomes bytes", record(decimal, "json"), record("bytes", "json"), "written as decimal"],
])("refuses if %s", async (_, before, after, reason) => {
  expect(await deployAll(before, after)).toEqual(["", expect.stringMatching(`^SCHEMA_INCOMPATIBLE: .*${reason}`)]);
});

test("warns about a schema from another copy of the package", async () => {
  // This file uses the sources, so the built package is a second copy.
  const copy = await import("@danube-messaging/client");
  const date: Release = (subject) => copy.json(subject, { schema: z.object({ due: z.date() }) });
  const number: Release = (subject) => copy.json(subject, { schema: z.object({ due: z.number() }) });
  expect(await deployAll(number, date)).toEqual(["", oneWarning("due")]);
});

test("warns once of a new break with a version that the latest one has already broken with", async () => {
  const subject = crypto.randomUUID();
  const release = (fields: z.ZodRawShape) => json(subject, { schema: z.object(fields) });
  await registerSchema(danube, release({ cents: z.number(), code: z.string().optional() }));
  await danube.schemas.setCompatibility(subject, "none");
  await registerSchema(danube, release({ cents: z.number().min(0) }));
  await danube.schemas.setCompatibility(subject, "backward");
  const [a, code] = [z.boolean().optional(), z.number().optional()];
  const results: string[] = [];
  for (const fields of [{ a }, { code }, { code, a }]) {
    results.push(await deploy(release({ cents: z.number().min(0), ...fields })));
  }
  expect(results).toEqual(["", oneWarning("version 1: code"), ""]);
});

test("does not repeat a warning for later changes, but compares with older versions", async () => {
  const note = { note: z.string().optional() };
  const [first, dated] = [zod(z.number()), zod(z.date())];
  expect(await deployAll(first, dated, zod(z.date(), note))).toEqual(["", oneWarning("due"), ""]);
  const optional = (due: z.ZodType) => zod(z.int(), { due: due.optional() });
  expect(await deployAll(optional(z.number()), zod(z.int()), optional(z.date()))).toEqual([
    "",
    "",
    oneWarning("version 1: due"),
  ]);
});

describe("a schema without a definition", () => {
  test.each([
    ["Valibot", v.object({ id: v.string() })],
    ["zod/mini", mini.object({ id: mini.string() })],
  ])("of %s warns at each deployment, and the first definition warns once", async (_, schema) => {
    const [first, second] = [crypto.randomUUID(), crypto.randomUUID()];
    await registerSchema(danube, json(second, { schema }), { strict: false });
    expect(warnings).toEqual([]);
    for (const subject of [first, first, second]) {
      expect(await deploy(json(subject, { schema }))).toEqual(oneWarning(`${subject} has no definition`));
    }
    // In the default mode, the broker refuses it.
    await danube.schemas.setCompatibility(first, "forward");
    expect(await deploy(zod(z.number())(first))).toEqual(oneWarning("version 1 does not describe"));
    expect(await deploy(zod(z.int())(first))).toBe("");
  });

  test('is silent if its type has none, or in the mode "none"', async () => {
    expect(await deployAll(text, text)).toEqual(["", ""]);
    await registerSchema(danube, json("unchecked"), { strict: false });
    await danube.schemas.setCompatibility("unchecked", "none");
    expect(await deploy(json("unchecked"))).toBe("");
  });

  test("reports the warning through a copy of the client", async () => {
    await registerSchema({ ...danube, schemas: { ...danube.schemas } }, json("wrapped"));
    expect(warnings.splice(0)).toHaveLength(1);
  });

  test("rejects a fake client", async () => {
    await expect(registerSchema({ schemas: danube.schemas } as never, json("faked"))).rejects.toThrow(
      '"danube" must be a client from connect()',
    );
  });
});

describe("an Avro edit that keeps the fingerprint", () => {
  const [plain, cents] = ["long", { type: "long", unit: "cents" }];

  test.each([{ type: "string", "avro.java.string": "String" }, { type: "string" }])(
    "deploys and publishes with %j",
    async (type) => {
      const subject = crypto.randomUUID();
      expect([await deploy(record("string")(subject)), await deploy(record(type)(subject))]).toEqual(["", ""]);
      await danube.createProducer({ topic: `/default/${subject}`, schema: record(type)(subject) });
    },
  );

  test.each(["backward", "none"] as const)(
    "fails the job if producers could not start, in the mode %s",
    async (mode) => {
      const subject = crypto.randomUUID();
      await deploy(record(plain)(subject));
      await danube.schemas.setCompatibility(subject, mode);
      expect(await deploy(record(cents)(subject))).toMatch(/^SCHEMA_MISMATCH: .*change the "doc"/);
      const cured = record(cents, "datum", "In cents")(subject);
      expect(await deploy(cured)).toBe("");
      await danube.createProducer({ topic: `/default/${subject}`, schema: cured });
    },
  );

  test("passes with evolve, and for a schema with its own isSame", async () => {
    const tolerant: Release = (subject) => ({ ...record(cents)(subject), isSame: () => true });
    const evolving: Release = (subject) => ({ ...record(cents)(subject), register: "evolve" });
    expect(await deployAll(record(plain), tolerant, evolving)).toEqual(["", "", ""]);
  });
});
