// One message in two sizes, and its schema in each format.

import { type Type, type } from "arktype";
import type avsc from "avsc";
import * as v from "valibot";
import { z } from "zod";

export function createOrder(kilobytes: number): object {
  const address = { street: "12 Harbour Road", city: "Bratislava", zip: "81102", country: "SK" };
  const items = Array.from({ length: 8 * kilobytes - 3 }, (_, i) => ({
    sku: `SKU-${100_000 + i}`,
    name: `Insulated travel flask ${i}`,
    quantity: 1 + (i % 4),
    price: 12.5 + i,
    tags: ["kitchen", "outdoor"],
    ...(i % 2 === 0 && { note: "ship separately" }),
  }));
  const customer = { id: "customer-7", name: "Example Ltd", email: "purchasing@example.com", address };
  const createdAt = new Date(0).toISOString();
  return { id: crypto.randomUUID(), status: "paid", createdAt, customer, shipTo: address, items, total: 99.5 };
}

interface Format<T> {
  string: T;
  integer: T;
  number: T;
  oneOf(values: string[]): T;
  optional(type: T): T;
  array(items: T): T;
  record(name: string, fields: Record<string, T>): T;
}

function orderIn<T>({ string, integer, number, oneOf, optional, array, record }: Format<T>): T {
  const address = { street: string, city: string, zip: string, country: string };
  const item = {
    sku: string,
    name: string,
    quantity: integer,
    price: number,
    tags: array(string),
    note: optional(string),
  };
  return record("Order", {
    id: string,
    status: oneOf(["open", "paid", "shipped"]),
    createdAt: string,
    customer: record("Customer", { id: string, name: string, email: string, address: record("Address", address) }),
    shipTo: record("Destination", address),
    items: array(record("Item", item)),
    total: number,
  });
}

export const zodOrder: z.ZodType = orderIn<z.ZodType>({
  string: z.string(),
  integer: z.int(),
  number: z.number(),
  oneOf: z.enum,
  optional: z.optional,
  array: z.array,
  record: (_, fields) => z.object(fields),
});

export const valibotOrder: v.GenericSchema = orderIn<v.GenericSchema>({
  string: v.string(),
  integer: v.pipe(v.number(), v.integer()),
  number: v.number(),
  oneOf: v.picklist,
  optional: v.optional,
  array: v.array,
  record: (_, fields) => v.object(fields),
});

export const arkOrder = orderIn<unknown>({
  string: "string",
  integer: "number.integer",
  number: "number",
  oneOf: (values) => type.enumerated(...values),
  optional: (definition) => [definition, "?"],
  array: (items) => [items, "[]"],
  record: (_, fields) => type.raw({ ...fields, "+": "delete" }),
}) as Type;

export const jsonOrder: object = orderIn<object>({
  string: { type: "string" },
  integer: { type: "integer" },
  number: { type: "number" },
  oneOf: (values) => ({ enum: values }),
  optional: (type) => type,
  array: (items) => ({ type: "array", items }),
  record: (_, properties) => ({
    type: "object",
    properties,
    required: Object.keys(properties).filter((key) => key !== "note"),
  }),
});

export const avroOrder = orderIn<unknown>({
  string: "string",
  integer: "int",
  number: "double",
  oneOf: (symbols) => ({ type: "enum", name: "Status", symbols }),
  optional: (type) => ["null", type],
  array: (items) => ({ type: "array", items }),
  record: (name, fields) => ({
    type: "record",
    name,
    fields: Object.entries(fields).map(([name, type]) => ({
      name,
      type,
      ...(Array.isArray(type) && { default: null }),
    })),
  }),
}) as avsc.schema.RecordType;

/** The schema of the README's first example. Only a long `id` can make its message large. */
export const readmeOrder: z.ZodType = z.object({ id: z.string(), total: z.number() });
