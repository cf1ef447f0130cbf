// What strict registration says when it cannot tell, and the safe deployments for which it says nothing.

import { create, createFileRegistry, type DescMessage } from "@bufbuild/protobuf";
import { FileDescriptorSetSchema } from "@bufbuild/protobuf/wkt";
import * as v from "valibot";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { z } from "zod";
import * as mini from "zod/mini";
import { parseProto } from "../../../../src/cli/protobuf-source.ts";
import { protobufIncompatibilities } from "../../../../src/cli/schema/evolution/protobuf.ts";
import { type AvroEncoding, avro } from "../../../../src/entries/avro.ts";
import { connect, type Danube, json, registerSchema, type Schema, text } from "../../../../src/entries/main.ts";
import { protobuf } from "../../../../src/entries/protobuf.ts";
import { type EmbeddedBroker, startBroker } from "../../../../src/entries/testing.ts";

type Release = (subject: string) => Schema<never, unknown>;

let broker: EmbeddedBroker;
let danube: Danube;
const warnings: string[] = [];

beforeAll(async () => {
  broker = await startBroker({ generation: "0.15" });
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
const proto =
  (source: string, name = "Order"): Release =>
  (subject) => {
    const file = parseProto(`syntax = "proto3"; ${source}`);
    return protobuf(
      subject,
      createFileRegistry(create(FileDescriptorSetSchema, { file })).getMessage(name) as DescMessage,
    );
  };
const decimal = { type: "bytes", logicalType: "decimal", precision: 9, scale: 2 };
const states = (values: string) => proto(`message Order { State due = 1; } enum State { NONE = 0; ${values} }`);
const search = (fields: string) => proto(`message Order { string id = 1; } message Search { ${fields} }`);

test.each<[string, Release, Release]>([
  ["a number becomes a date", zod(z.number()), zod(z.date())],
  ["a string becomes a bigint", zod(z.string()), zod(z.bigint())],
  ["a date is no longer nullable", zod(z.date().nullable()), zod(z.date())],
  ["a string becomes a URL", zod(z.string()), zod(z.url())],
  ["a record's values become dates", zod(z.record(z.string(), z.number())), zod(z.record(z.string(), z.date()))],
  ["a fallback hides another type", zod(z.number()), zod(z.string().catch(""))],
  ["a coercion becomes a fallback", zod(z.coerce.string()), zod(z.string().catch(""))],
  ["any value becomes a string with a fallback", zod(z.unknown()), zod(z.string().catch(""))],
  ["a tuple gains an untyped item", zod(z.tuple([z.int()])), zod(z.tuple([z.int(), z.unknown()]))],
  ["a long becomes a double", record("long"), record("double")],
  ["an int is declared a date", record("int"), record({ type: "int", logicalType: "date" })],
  ["a string becomes bytes in JSON", record("string", "json"), record("bytes", "json")],
  ["an enum value is renamed", states("PAID = 1;"), states("SETTLED = 1;")],
  ["a bool becomes an enum", proto("message Order { bool due = 1; }"), states("NO = 1; YES = 2;")],
  ["a field of another message moves", search("int32 due = 1;"), search("int32 due = 2;")],
])("warns once if %s, and not for the repeated deployment or the rollback", async (_, before, after) => {
  expect(await deployAll(before, after, after, before)).toEqual(["", oneWarning("(due|PAID)"), "", ""]);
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
  ["an enum value is appended", states("PAID = 1;"), states("PAID = 1; LOST = 2;")],
  ["an enum value gains an alias", states("PAID = 1;"), states("option allow_alias = true; PAID = 1; SETTLED = 1;")],
  ["a field of another message is renamed", search("int32 page = 1;"), search("int32 page_number = 1;")],
  [
    "a hand-written schema gains a format, which is not enforced",
    (s) => json(s, { schema: { type: "string" } }),
    (s) => json(s, { schema: { type: "string", format: "uri" } }),
  ],
])("is silent if %s", async (_, before, after) => {
  expect(await deployAll(before, after)).toEqual(["", ""]);
});

test.each<[string, Release, Release, string]>([
  ["a string becomes a decimal", record("string"), record(decimal), "read as decimal"],
  ["nullable bytes become a decimal", record(["null", "bytes"]), record(["null", decimal]), "read as null or decimal"],
  ["a decimal becomes a string", record(decimal), record("string"), "written as decimal"],
  ["a decimal becomes bytes", record(decimal, "json"), record("bytes", "json"), "written as decimal"],
  ["an enum value is inserted", states("PAID = 1;"), states("NEW = 1; PAID = 2;"), "PAID was 1, and is 2 now"],
  [
    "a field moves",
    proto("message Order { int32 due = 1; }"),
    proto("message Order { int32 due = 2; }"),
    '"due" was field 1',
  ],
  [
    "a field of another message becomes narrower",
    search("int64 page = 1;"),
    search("int32 page = 1;"),
    "read as int32",
  ],
])("refuses if %s", async (_, before, after, reason) => {
  expect(await deployAll(before, after)).toEqual(["", expect.stringMatching(`^SCHEMA_INCOMPATIBLE: .*${reason}`)]);
});

test("is silent if the code generator's own types change", async () => {
  const generated =
    (number: number): Release =>
    (subject) => {
      const features = `syntax = "proto2"; package google.protobuf; message Features { optional int32 a = ${number}; }`;
      const file = parseProto('import "features.proto"; message Order {}', () => features);
      return protobuf(
        subject,
        createFileRegistry(create(FileDescriptorSetSchema, { file })).getMessage("Order") as DescMessage,
      );
    };
  expect(await deployAll(generated(1), generated(2))).toEqual(["", ""]);
  const [before = "", after = ""] = [1, 2].map((number) => generated(number)("s").definition);
  expect(protobufIncompatibilities(after, before)).toEqual([]);
});

test("warns if the published message is renamed and changed, but not if it is only renamed", async () => {
  const before = proto("message Placed { Line line = 1; int64 due = 2; } message Line {} message Search {}", "Placed");
  const renamed = (type: string) =>
    proto(`message Order { Item line = 1; ${type} due = 2; } message Item {} message Search {}`);
  expect(await deployAll(before, renamed("int32"))).toEqual(["", oneWarning("Placed: the message is gone")]);
  expect(await deployAll(before, renamed("int64"))).toEqual(["", ""]);
});

test("warns about a schema from another copy of the package", async () => {
  // This file uses the sources, so the built package is a second copy.
  const copy = await import("@danube-messaging/client");
  const date: Release = (subject) => copy.json(subject, { schema: z.object({ due: z.date() }) });
  const number: Release = (subject) => copy.json(subject, { schema: z.object({ due: z.number() }) });
  expect(await deployAll(number, date)).toEqual(["", oneWarning("due")]);
});

test("warns if a Timestamp becomes a Duration", async () => {
  const wellKnown =
    (type: string): Release =>
    (subject) => {
      const imported = `syntax = "proto3"; package google.protobuf; message ${type} { int64 seconds = 1; } message Any {}`;
      const file = parseProto(
        `import "a.proto"; message Order { optional google.protobuf.${type} due = 1; }`,
        () => imported,
      );
      return protobuf(
        subject,
        createFileRegistry(create(FileDescriptorSetSchema, { file })).getMessage("Order") as DescMessage,
      );
    };
  expect(await deployAll(wellKnown("Timestamp"), wellKnown("Duration"))).toEqual(["", oneWarning("due")]);
});

test("warns once of a new break with a version that the latest one has already broken with", async () => {
  const subject = crypto.randomUUID();
  const release = (fields: string) => proto(`message Order { ${fields} }`)(subject);
  await registerSchema(danube, release("int64 cents = 1; string email = 2;"));
  await registerSchema(danube, release("int32 cents = 1;"), { strict: false });
  const results: string[] = [];
  for (const fields of ["bool a = 3;", "string coupon = 2;", "string coupon = 2; bool b = 4;"]) {
    results.push(await deploy(release(`int32 cents = 1; ${fields}`)));
  }
  expect(results).toEqual(["", oneWarning("version 1: Order, field 2: [^;]*coupon"), ""]);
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
    expect(await deploy(zod(z.int())(first))).toEqual(oneWarning("version 1 does not describe"));
    expect(await deploy(zod(z.number())(first))).toBe("");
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

  test("passes for another encoding, with evolve, and for a schema with its own isSame", async () => {
    const tolerant: Release = (subject) => ({ ...record(cents)(subject), isSame: () => true });
    const evolving: Release = (subject) => ({ ...record(cents)(subject), register: "evolve" });
    expect(await deployAll(record(plain), record(cents, "container"), tolerant, evolving)).toEqual(["", "", "", ""]);
  });
});
