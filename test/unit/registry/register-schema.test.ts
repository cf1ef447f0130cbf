import { afterAll, beforeAll, expect, test } from "vitest";
import { z } from "zod";
import { avro } from "../../../src/entries/avro.ts";
import {
  bytes,
  connect,
  type Danube,
  json,
  ownSchema,
  registerSchema,
  type Schema,
  text,
} from "../../../src/entries/main.ts";
import { type EmbeddedBroker, startBroker } from "../../../src/entries/testing.ts";
import { anyAvro } from "../../support/avro-writers.ts";
import { expectDeployments, schemaChanges } from "../../support/schema-changes.ts";

let broker: EmbeddedBroker;
let danube: Danube;

beforeAll(async () => {
  broker = await startBroker();
  danube = connect(broker.urls);
});
afterAll(async () => {
  await danube.close();
  await broker.close();
});

/** Resolves with the message of a refusal. */
const deploy = (schema: Schema<never, unknown>) =>
  registerSchema(danube, schema).then(
    () => undefined,
    (error) => (error.code === "SCHEMA_INCOMPATIBLE" ? (error.message as string) : Promise.reject(error)),
  );
const zod = (subject: string, fields: z.ZodRawShape) => json(subject, { schema: z.object(fields) });

test.each(schemaChanges)("$format, $name: $kind", (change) => expectDeployments(change, danube.schemas, deploy));

test.each(schemaChanges.filter(({ kind }) => kind !== "breaking"))(
  "full compatibility accepts only the safe changes: $format, $name",
  async ({ kind, before, after }) => {
    const subject = crypto.randomUUID();
    await deploy(before(subject));
    await danube.schemas.setCompatibility(subject, "full");
    expect((await deploy(after(subject))) === undefined).toBe(kind === "safe");
  },
);

test("with strict: false, registers whatever the broker accepts", async () => {
  await registerSchema(danube, zod("lenient", { position: z.tuple([z.number(), z.string()]) }));
  const next = zod("lenient", { position: z.tuple([z.string(), z.number()]) });
  await expect(registerSchema(danube, next, { strict: true })).rejects.toThrow('pass "strict: false"');
  const registration = await registerSchema(danube, next, { strict: false });
  expect(registration).toMatchObject({ version: 2, isNewVersion: true });
});

test("compares with older versions too", async () => {
  await deploy(zod("older", { note: z.number().optional() }));
  await deploy(zod("older", {}));
  expect(await deploy(zod("older", { note: z.string().optional() }))).toContain("messages of version 1: note");
});

test("does not compare with a deleted version", async () => {
  await deploy(zod("deleted", { note: z.number().optional() }));
  await deploy(zod("deleted", {}));
  await danube.schemas.delete("deleted", 1);
  expect(await deploy(zod("deleted", { note: z.string().optional() }))).toBeUndefined();
});

const oldEmail = String.raw`^(?!\.)(?!.*\.\.)([A-Za-z0-9_'+\-\.]*)[A-Za-z0-9_+-]@([A-Za-z0-9][A-Za-z0-9\-]*\.)+[A-Za-z]{2,}$`;

test.each<[string, object, z.ZodType]>([
  ["an email", { type: "string", format: "email", pattern: oldEmail }, z.email()],
  [
    "an email with a suffix",
    { type: "string", format: "email", allOf: [{ pattern: oldEmail }, { pattern: ".*\\.com$" }] },
    z.email().endsWith(".com"),
  ],
  ["a ULID", { type: "string", format: "ulid", pattern: "^[0-9A-HJKMNP-TV-Za-hjkmnp-tv-z]{26}$" }, z.ulid()],
  [
    "a length",
    { type: "string", minLength: 2, anyOf: [{ minLength: 3 }, { pattern: "[^\\u0000-\\uffff]" }] },
    z.string().min(3),
  ],
  ["a tuple", { type: "array", prefixItems: [{ type: "number" }] }, z.tuple([z.number()])],
])("an upgrade from Zod 4.2 passes with %s, and hides no breaking change", async (_, generated, field) => {
  const subject = crypto.randomUUID();
  const definition = { type: "object", properties: { field: generated }, required: ["field"] };
  await danube.schemas.register(subject, { type: "json_schema", definition });
  expect(await deploy(zod(subject, { field, country: z.string() }))).toMatch(
    /\(messages of version 1: country: [^;]*\)/,
  );
  expect(await deploy(zod(subject, { field }))).toBeUndefined();
});

test.each([
  ["email", "^[\\w.+-]+@[\\w.-]+$", "^[\\w.-]+@[\\w.-]+$"],
  ["email", "\\.(com|org|de)$", "\\.(com|org)$"],
  ["email", "^.{3,254}$", "^.{3,32}$"],
  ["time", "^(?:[01]\\d|2[0-3]):[0-5]\\d(:[0-5]\\d)?$", "^(?:[01]\\d|2[0-3]):[0-5]\\d:[0-5]\\d$"],
  ["uuid", ".*", "^[^A-Z]*$"],
  ["uuid", "^[0-9a-fA-F-]{36}$", "^[0-9a-f-]{36}$"],
  ["e164", "^\\+\\d{6,14}$", "^\\+43\\d{6,14}$"],
  ["base64url", "^[\\w-]+$", "^[a-z]+$"],
])("refuses an edit of the application's pattern beside the format %s: %s", async (format, before, after) => {
  const subject = crypto.randomUUID();
  const withPattern = (pattern: string) => json(subject, { schema: { type: "string", format, pattern } });
  await deploy(withPattern(before));
  expect(await deploy(withPattern(after))).toContain("messages of version 1");
});

test("a schema without a definition creates its subject, and adds no version", async () => {
  expect(await registerSchema(danube, json("any"))).toMatchObject({ version: 1, isNewVersion: true });
  expect(await deploy(zod("any", { id: z.string() }))).toContain("compatibility any none");
  await danube.schemas.setCompatibility("any", "none");
  expect(await deploy(zod("any", { id: z.string() }))).toBeUndefined();
  const registration = await registerSchema(danube, json("any"));
  expect(JSON.parse(JSON.stringify(registration))).toMatchObject({ version: 2, isNewVersion: false });
  await expect(registerSchema(danube, text("any"))).rejects.toMatchObject({ code: "SCHEMA_MISMATCH" });
});

test("refuses a change of scale that the broker takes for the same version", async () => {
  const decimal = (scale: number) =>
    avro("scale", { schema: { type: "bytes", logicalType: "decimal", scale }, encoding: "datum" });
  await deploy(decimal(2));
  expect(await deploy(decimal(3))).toContain("scale");
});

const nullable = (type: string) => ({ type: ["null", type] });
const status = (symbols: string[]) => ({ type: { type: "enum", name: "Status", symbols, default: "NEW" } });

test.each<[string, object, unknown, object]>([
  ["a field becomes nullable", { type: "int" }, 1, nullable("int")],
  ["a promotion", { type: "int" }, 1, { type: "double" }],
  ["a promoted branch", nullable("int"), 1, nullable("double")],
  ["another branch", nullable("int"), 1, { type: ["null", "int", "string"] }],
  ["an alias", { type: "int" }, 1, { name: "amount", type: "int", aliases: ["total"], default: 0 }],
  ["a removed symbol", status(["NEW", "PAID"]), "PAID", status(["NEW"])],
])("refuses %s exactly if the Avro encoding cannot read the older message", async (name, before, total, after) => {
  for (const encoding of ["container", "json", "plain-json"] as const) {
    const subject = crypto.randomUUID();
    const [writer, reader] = [before, after].map((field) =>
      anyAvro<object>(subject, {
        schema: { type: "record", name: "Order", fields: [{ name: "total", ...field }] },
        encoding,
      }),
    ) as [Schema<object>, Schema<object>];
    const read = async () => Object.values(reader.decode?.(writer.encode({ total })) ?? {})[0];
    const isReadable = (await read().catch(() => undefined)) === (name === "a removed symbol" ? "NEW" : total);
    await deploy(writer);
    // Brokers ignore the default of an enum, so they refuse one change that the client accepts.
    expect(/was not registered/.test(String(await deploy(reader))), encoding).toBe(!isReadable);
  }
});

test("warns of a change that a custom schema cannot compare", async () => {
  const custom = (title: string) =>
    ownSchema<Uint8Array>({
      subject: "custom",
      type: "json_schema",
      definition: JSON.stringify({ title, type: "object" }),
      encode: (value) => value,
    });
  expect([await deploy(custom("A")), await deploy(custom("A"))]).toEqual([undefined, undefined]);
  expect(await deploy(custom("B"))).toBeUndefined();
  expect(danube.status().warnings).toContainEqual(
    expect.objectContaining({ code: "SCHEMA_IGNORED", message: expect.stringContaining("cannot compare") }),
  );
});

test.each<[unknown[], string]>([
  [[z.object({})], "json(subject, { schema })"],
  [[bytes()], "must have a subject"],
  [[text("invalid"), { strict: "yes" }], '"strict"'],
  [[text("invalid"), { force: true }], "force"],
])("rejects invalid arguments: %#", async (args, message) => {
  await expect(registerSchema(danube, ...(args as [Schema<never>]))).rejects.toThrow(message);
});
