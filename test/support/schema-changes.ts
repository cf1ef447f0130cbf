// Everyday edits of a schema, in each format.

import { toStandardJsonSchema } from "@valibot/to-json-schema";
import * as v from "valibot";
import { expect } from "vitest";
import { z } from "zod";
import { avro } from "../../src/entries/avro.ts";
import { json, type Schema, type Schemas } from "../../src/entries/main.ts";

type Release = (subject: string) => Schema<never, unknown>;

export interface SchemaChange {
  readonly name: string;
  readonly format: string;
  /** Whether it works in any order, needs the consumers deployed first, or leaves older messages unreadable. */
  readonly kind: "safe" | "consumers first" | "breaking";
  /** What a refusal must name. */
  readonly field: string;
  readonly before: Release;
  readonly after: Release;
  /** Adds an optional field to `after`. */
  readonly next: Release;
}

/** Replaces fields, and removes those that are `undefined`. */
type Edit<Field> = Record<string, Field | undefined>;
type Row<Field> = [kind: SchemaChange["kind"], edit: Edit<Field>];

function changesOf<Field>(
  format: string,
  toSchema: (subject: string, fields: Record<string, Field>) => Schema<never, unknown>,
  base: Record<string, Field>,
  optional: Field,
  rows: Record<string, Row<Field>>,
): SchemaChange[] {
  const release = (edit: Edit<Field>): Release => {
    const entries = Object.entries({ ...base, ...edit }).filter(([, field]) => field !== undefined);
    return (subject) => toSchema(subject, Object.fromEntries(entries) as Record<string, Field>);
  };
  return Object.entries(rows).map(([name, [kind, edit]]) => {
    const field = Object.keys(edit).at(-1) as string;
    const releases = { before: release({}), after: release(edit), next: release({ ...edit, extra: optional }) };
    return { name, format, kind, field, ...releases };
  });
}

const zodFields: Record<string, z.ZodType> = {
  total: z.number(),
  customer: z.string().min(3).max(20),
  email: z.email(),
  at: z.iso.datetime({ offset: true }),
  order: z.uuid(),
  code: z.string().startsWith("a"),
  status: z.enum(["new", "paid"]),
  coupon: z.string().optional(),
  currency: z.string().default("USD"),
  address: z.object({ city: z.string() }),
  position: z.tuple([z.number(), z.number()]),
  contact: z.email({ pattern: z.regexes.unicodeEmail }),
  device: z.mac(),
  labels: z.looseObject({}),
};
const zodRows: Record<string, Row<z.ZodType>> = {
  "an optional field": ["safe", { note: z.string().optional() }],
  "a field with a default": ["safe", { priority: z.number().default(1) }],
  "a removed optional field": ["safe", { coupon: undefined }],
  "a description": ["safe", { total: z.number().describe("In cents") }],
  "another default": ["safe", { currency: z.string().default("EUR") }],
  "a nested optional field": ["safe", { address: z.object({ city: z.string(), zip: z.string().optional() }) }],
  "a typed field of a loose object": ["breaking", { labels: z.looseObject({ rank: z.number().optional() }) }],
  "a field becomes optional": ["consumers first", { total: z.number().optional() }],
  "an enum value": ["consumers first", { status: z.enum(["new", "paid", "refunded"]) }],
  "a higher limit": ["consumers first", { customer: z.string().min(3).max(50) }],
  "a removed required field": ["consumers first", { email: undefined }],
  "a field becomes nullable": ["consumers first", { total: z.number().nullable() }],
  "a required field": ["breaking", { country: z.string() }],
  "a field becomes required": ["breaking", { coupon: z.string() }],
  "a renamed field": ["breaking", { total: undefined, amount: z.number() }],
  "a renamed nested field": ["breaking", { address: z.object({ town: z.string() }) }],
  "a lower limit": ["breaking", { customer: z.string().min(3).max(8) }],
  "a higher minimum": ["breaking", { customer: z.string().min(4).max(20) }],
  "a removed enum value": ["breaking", { status: z.enum(["new"]) }],
  "a new format": ["breaking", { customer: z.email() }],
  "a format loses an option": ["breaking", { at: z.iso.datetime() }],
  "one UUID version": ["breaking", { order: z.uuidv4() }],
  "a pattern beside a format": ["breaking", { email: z.email().endsWith("@example.com") }],
  "only ASCII addresses": ["breaking", { contact: z.email() }],
  "a format with its own pattern": ["breaking", { email: z.email({ pattern: /^[a-z]+@[a-z]+\.com$/ }) }],
  "another delimiter": ["breaking", { device: z.mac({ delimiter: "-" }) }],
  "another prefix": ["breaking", { code: z.string().startsWith("b") }],
  "a longer tuple": ["breaking", { position: z.tuple([z.number(), z.number(), z.number()]) }],
};

const valibotFields: Record<string, v.GenericSchema> = { total: v.number(), status: v.picklist(["new"]) };
const valibotRows: Record<string, Row<v.GenericSchema>> = {
  "an optional field": ["safe", { note: v.optional(v.string()) }],
  "a field with a default": ["safe", { note: v.optional(v.string(), "none") }],
  "an enum value": ["consumers first", { status: v.picklist(["new", "paid"]) }],
  "a required field": ["breaking", { note: v.string() }],
};

type JsonField = { isRequired?: true; [keyword: string]: unknown };
const jsonFields: Record<string, JsonField> = {
  total: { type: "number", isRequired: true },
  status: { enum: ["new"] },
  email: { type: "string", format: "email", pattern: "^.+@shop\\.example$" },
};
const jsonRows: Record<string, Row<JsonField>> = {
  "an optional field": ["safe", { note: { type: "string" } }],
  "an enum value": ["consumers first", { status: { enum: ["new", "paid"] } }],
  "a required field": ["breaking", { note: { type: "string", isRequired: true } }],
  "a new limit": ["breaking", { total: { type: "number", minimum: 0, isRequired: true } }],
  "another pattern": ["breaking", { email: { type: "string", format: "email", pattern: "^.+@other\\.example$" } }],
};

function toJsonSchema(fields: Record<string, JsonField>): object {
  const properties = Object.entries(fields).map(([name, { isRequired: _, ...keywords }]) => [name, keywords]);
  const required = Object.keys(fields).filter((name) => fields[name]?.isRequired);
  return { type: "object", properties: Object.fromEntries(properties), required };
}

const status = (...symbols: string[]) => ({ type: { type: "enum", name: "Status", symbols } });
const optionalText = { type: ["null", "string"], default: null };
const avroFields: Record<string, object> = { id: { type: "string" }, total: { type: "int" }, status: status("NEW") };
const avroRows: Record<string, Row<object>> = {
  "a field with a default": ["safe", { note: optionalText }],
  "a description": ["safe", { total: { type: "int", doc: "In cents" } }],
  "a removed field": ["consumers first", { total: undefined }],
  "an enum value": ["consumers first", { status: status("NEW", "PAID") }],
  "a field becomes nullable": ["consumers first", { total: { type: ["null", "int"] } }],
  "a required field": ["breaking", { note: { type: "string" } }],
  "another type": ["breaking", { total: { type: "string" } }],
};

function toRecord(fields: Record<string, object>): object {
  return { type: "record", name: "Order", fields: Object.entries(fields).map(([name, rest]) => ({ name, ...rest })) };
}

export const schemaChanges: readonly SchemaChange[] = [
  changesOf(
    "Zod",
    (subject, fields) => json(subject, { schema: z.object(fields) }),
    zodFields,
    z.string().optional(),
    zodRows,
  ),
  changesOf(
    "Valibot",
    (subject, fields) => json(subject, { schema: toStandardJsonSchema(v.object(fields)) }),
    valibotFields,
    v.optional(v.string()),
    valibotRows,
  ),
  changesOf(
    "JSON Schema",
    (subject, fields) => json(subject, { schema: toJsonSchema(fields) }),
    jsonFields,
    { type: "string" },
    jsonRows,
  ),
  changesOf(
    "Avro",
    (subject, fields) => avro(subject, { schema: toRecord(fields), encoding: "datum" }),
    avroFields,
    optionalText,
    avroRows,
  ),
].flat();

/** Deploys a change, its rollback and a later safe change, and checks what the registry holds after each. */
export async function expectDeployments(
  { kind, field, before, after, next }: SchemaChange,
  schemas: Schemas,
  deploy: (schema: Schema<never, unknown>) => Promise<string | undefined>,
): Promise<void> {
  const subject = `orders-${crypto.randomUUID()}`;
  expect(await deploy(before(subject))).toBeUndefined();
  if (kind === "breaking") {
    const refusal = await deploy(after(subject));
    expect(refusal).toContain(field);
    expect(refusal).toContain(`danube-js schema compatibility ${subject} none`);
    expect(await schemas.versions(subject)).toHaveLength(1);
    await schemas.setCompatibility(subject, "none");
  }
  expect(await deploy(after(subject))).toBeUndefined();
  await schemas.setCompatibility(subject, "backward");
  expect(await deploy(before(subject)), "the rollback").toBeUndefined();
  expect(await deploy(next(subject)), "the next change").toBeUndefined();
  expect((await schemas.latest(subject)).definition).toBe(next(subject).definition);
}
