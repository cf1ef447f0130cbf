import { toStandardJsonSchema } from "@valibot/to-json-schema";
import { type } from "arktype";
import * as v from "valibot";
import { describe, expect, test } from "vitest";
import { z } from "zod";
import { type JsonOptions, json, type Schema } from "../../../src/entries/main.ts";
import { createFixture, failure, warningsOf } from "../../support/fixture.ts";

const topic = "/default/orders";
const subject = "orders-value";
const [string, number] = [{ type: "string" }, { type: "number" }];
const objectOf = (properties: object, rest?: object) => ({
  type: "object",
  properties,
  required: Object.keys(properties),
  ...rest,
});
const closed = { additionalProperties: false };
const order = objectOf({ total: number });
const nested = objectOf({ order });
const list = (id: object) => objectOf({ next: { anyOf: [{ $ref: "#" }, { type: "null" }] }, id });
const valibot = toStandardJsonSchema;
const zRenamed = z.object({ amount: z.number() });
const vRenamed = v.object({ amount: v.number() });
const withTotal = <T extends { amount: number }>(value: T) => ({ ...value, total: value.amount });

async function registryWith(definition: object) {
  const { danube } = await createFixture();
  await danube.schemas.register(subject, { type: "json_schema", definition });
  return { danube, start: (schema: Schema<unknown>) => danube.createProducer({ topic, schema }) };
}

const missing = "total: required, but never sent";
const retyped = "total: written as string, read as number";

// biome-ignore format: a table
test.each<[string, object, object, string]>([
  ["a renamed Zod member", order, zRenamed, missing],
  ["a refined Zod object", order, zRenamed.refine(() => true).readonly(), missing],
  ["a strict Zod object", order, zRenamed.strict(), missing],
  ["a Zod object with a transformed member", order, z.object({ amount: z.string().transform(Number) }), missing],
  ["a nested Zod member", nested, z.object({ order: zRenamed.nullable().optional() }), `order.${missing}`],
  ["a Zod union", order, z.union([zRenamed, z.object({ sum: z.number() })]), missing],
  ["a renamed Valibot member", order, valibot(vRenamed), missing],
  ["a checked Valibot object", order, valibot(v.pipe(vRenamed, v.check(() => true), v.title("Order"))), missing],
  ["a nested Valibot member", nested, valibot(v.object({ order: v.optional(v.pipe(vRenamed, v.check(() => true))) })), `order.${missing}`],
  ["a Valibot union", order, valibot(v.union([vRenamed, v.object({ sum: v.number() })])), missing],
  ["a closed ArkType object", order, type({ "+": "reject", amount: "number" }), missing],
  ["a closed JSON Schema", order, objectOf({ amount: number }, closed), missing],
  ["a member behind a reference", { $ref: "#/$defs/order", $defs: { order } }, zRenamed, missing],
  ["the closest branch of a union", { anyOf: [objectOf({ a: string, b: string }), order] }, zRenamed, `(${missing})`],
  ["another type", order, z.object({ total: z.string() }), retyped],
  ["another type in ArkType", order, type({ total: "string" }), retyped],
  ["another type of an optional member", order, z.object({ total: z.string().optional() }), retyped],
  ["another type that is always sent", { ...order, required: [] }, objectOf({ total: string }), retyped],
  ["constants of another type", order, objectOf({ total: { enum: ["low", "high"] } }), retyped],
  ["another type of payload", order, z.array(zRenamed), "(written as array, read as object)"],
  ["another type in a recursive schema", list(number), list(string), "id: written as string, read as number"],
])("refuses %s", async (_, registered, schema, reason) => {
  const { danube, start } = await registryWith(registered);
  const refusal = failure("SCHEMA_MISMATCH", /version 1 of orders-value would reject every message .* "none"/);
  const started = start(json(subject, { schema }));
  await expect(started).rejects.toMatchObject(refusal);
  await expect(started).rejects.toThrow(reason);
  expect(warningsOf(danube)).toEqual([]);
});

const dated = objectOf({ at: { ...string, minLength: 1 } });

// biome-ignore format: a table
test.each<[string, object, object]>([
  ["a member that became optional", order, z.object({ total: z.number().optional() })],
  ["a member that gained a default", order, z.object({ total: z.number().default(Math.random) })],
  ["a member that gained a type", order, z.object({ total: z.string().or(z.number()) })],
  ["a number for an integer", objectOf({ total: { type: "integer" } }), order],
  ["an integer for a number", order, z.object({ total: z.int() })],
  ["one of the registered types", objectOf({ total: { anyOf: [string, number] } }), order],
  ["one of the registered objects", { anyOf: [order, objectOf({ amount: number })] }, zRenamed],
  ["another type of a member that both omit", { ...order, required: [] }, z.object({ total: z.string().optional() })],
  ["a change in an object that both omit", { ...nested, required: [] }, z.object({ order: zRenamed.optional() })],
  ["a change in the items of a list", { type: "array", items: order }, z.array(zRenamed)],
  ["a new member beside a closed definition", { ...order, ...closed }, zRenamed.extend({ total: z.number() })],
  ["a member that the version forbids", { properties: { amount: false } }, zRenamed],
  ["a dropped member with a default", objectOf({ total: { ...number, default: 0 } }), zRenamed],
  ["an open JSON Schema", order, objectOf({ amount: number })],
  ["a member that a pattern allows", order, { ...closed, patternProperties: { "^t": number } }],
  ["a union with one matching branch", order, z.union([zRenamed, z.object({ total: z.number() })])],
  ["a loose Zod object", order, zRenamed.loose()],
  ["a Zod record", order, z.record(z.string(), z.number())],
  ["a Zod intersection", order, zRenamed.and(z.object({ total: z.number(), id: z.string() }))],
  ["a Zod transform", order, zRenamed.transform(withTotal)],
  ["a Zod transform of the parent", nested, z.object({ order: zRenamed }).transform(({ order }) => ({ order: withTotal(order) }))],
  ["a Zod overwrite", order, zRenamed.overwrite(withTotal)],
  ["a Zod preprocess", order, z.preprocess((value) => ({ amount: Object(value).total }), zRenamed)],
  ["a Zod fallback", order, zRenamed.catch({ amount: 0 })],
  ["a Zod coercion", objectOf({ total: string }), z.object({ total: z.coerce.number() })],
  ["a Zod conversion", objectOf({ total: { ...string, minLength: 1 } }), z.object({ total: z.string().trim().transform(Number) })],
  ["a Zod date", dated, z.object({ at: z.date() })],
  ["a Zod bigint", dated, z.object({ at: z.bigint() })],
  ["a Zod int64", dated, z.object({ at: z.int64() })],
  ["a loose Valibot object", order, valibot(v.looseObject(vRenamed.entries))],
  ["a Valibot transform", order, valibot(v.pipe(v.pipe(vRenamed, v.transform(withTotal)), v.check(() => true)))],
  ["a Valibot transform of a member", nested, valibot(v.object({ order: v.pipe(vRenamed, v.transform(withTotal)) }))],
  ["a Valibot rename", order, valibot(v.pipe(v.object({ total: v.any() }), v.transform(({ total }) => ({ amount: total })), vRenamed))],
  ["a Valibot transform between two objects", order, valibot(v.pipe(vRenamed, v.transform(withTotal), v.object({ amount: v.number(), total: v.number() })))],
  ["a Valibot fallback", order, valibot(v.fallback(v.pipe(vRenamed, v.check(() => true)), { amount: 0 }))],
  ["a Valibot fallback of a member", nested, valibot(v.object({ order: v.fallback(vRenamed, { amount: 0 }) }))],
  ["a Valibot conversion", dated, valibot(v.object({ at: v.pipe(v.string(), v.transform(Number), v.number()) }))],
  ["a Valibot conversion of any value", dated, valibot(v.object({ at: v.pipe(v.unknown(), v.transform(Number), v.number(), v.integer()) }))],
  ["a Valibot date", dated, valibot(v.object({ at: v.date() }))],
  ["a Valibot bigint", dated, valibot(v.object({ at: v.bigint() }))],
  ["an ArkType object", order, type({ amount: "number" })],
  ["an ArkType date", dated, type({ at: "Date" })],
  ["an ArkType bigint", dated, type({ at: "bigint" })],
  ["a recursive schema", list(number), list({ type: "integer" })],
])("only warns of %s", async (_, registered, schema) => {
  const { danube, start } = await registryWith(registered);
  await start(json(subject, { schema }));
  expect(warningsOf(danube)).toEqual(["SCHEMA_DIFFERS"]);
});

describe("a producer with a renamed member", () => {
  const renamed = (options?: JsonOptions) => json(subject, { ...options, schema: zRenamed as object });

  test.each([1, 2, "latest", { min: 1 }] as const)("is refused with the version %j", async (version) => {
    const { danube, start } = await registryWith(order);
    const definition = { ...order, properties: { total: number, note: string } };
    await danube.schemas.register(subject, { type: "json_schema", definition });
    await expect(start(renamed({ version }))).rejects.toThrow(missing);
  });

  test("starts once the change is made deliberately, and so does a rollback", async () => {
    const { danube, start } = await registryWith(order);
    await danube.schemas.setCompatibility(subject, "none");
    await start(renamed());
    await start(renamed({ register: "evolve" }));
    await danube.schemas.setCompatibility(subject, "backward");
    await (await start(renamed())).send({ amount: 1 });
    await (await start(json(subject, { schema: order }))).send({ total: 1 });
  });

  test("starts only if a wrapper may change what it publishes", async () => {
    const { start } = await registryWith(order);
    const base = renamed();
    await expect(start({ ...base, decode: () => 1 })).rejects.toThrow(missing);
    await (await start({ ...base, encode: json(subject).encode })).send({ total: 1 });
  });
});

test('a "jsonSchema" proves nothing, because messages are not validated against it', async () => {
  const { start } = await registryWith(order);
  const schema: object = z.object({ total: z.number() });
  await (await start(json(subject, { schema, jsonSchema: objectOf({ total: string }) }))).send({ total: 1 });
});
