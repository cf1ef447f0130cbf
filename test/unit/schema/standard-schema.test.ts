import { toStandardJsonSchema } from "@valibot/to-json-schema";
import { type } from "arktype";
import Type from "typebox";
import * as v from "valibot";
import { expect, expectTypeOf, test } from "vitest";
import { z } from "zod";
import { json } from "../../../src/entries/main.ts";
import { createFixture, warningsOf } from "../../support/fixture.ts";

const topic = "/default/orders";
const billing = { topic, subscription: "billing", create: { dispatch: "reliable" } } as const;
const cents = (euros: number) => `${100 * euros}`;
const schemas = {
  zod: json("orders", { schema: z.object({ total: z.number().transform(cents) }) }),
  valibot: json("orders", {
    schema: toStandardJsonSchema(v.object({ total: v.pipe(v.number(), v.transform(cents)) })),
  }),
  arktype: json("orders", { schema: type({ total: type("number").pipe(cents) }) }),
};

test.each(Object.entries(schemas))(
  "%s: applies a transform only once between publishing and consuming",
  { tags: "sampled" },
  async (_, schema) => {
    const { danube, broker } = await createFixture();
    const orders = await danube.subscribe({ ...billing, schema, deadLetter: () => {} });
    const { request } = await danube.createRequester({ topic, schema, replySchema: schema });
    await expect(request({ total: "3" as never })).rejects.toMatchObject({ code: "SCHEMA_REJECTED" });
    await broker.publish(topic, '{"total":"3"}');
    const running = orders.run(({ payload, reply }) => reply({ total: Number(payload.total) + 1 }, { schema }), {
      limit: 2,
    });
    const { payload } = await request({ total: 3 });
    expectTypeOf(payload).toEqualTypeOf<{ total: string }>();
    expect([payload, await running]).toMatchObject([{ total: "30100" }, { handled: 1, failed: 1 }]);
    expect(JSON.parse((await danube.schemas.latest("orders")).definition)).toMatchObject({
      properties: { total: { type: "number" } },
    });
  },
);

test("accepts a TypeBox schema as a JSON Schema", async () => {
  const Order = Type.Object({ total: Type.Number() });
  const schema = json<Type.Static<typeof Order>>("orders", { schema: Order, validate: true });
  await schema.prepare?.();
  expect(schema.decode?.(schema.encode({ total: 3 }))).toEqual({ total: 3 });
  expect(() => schema.encode({} as never)).toThrow("total");
  expect(() => schema.decode?.(new TextEncoder().encode("{}"))).toThrow("total");
});

test("rejects an asynchronous Standard Schema when json() is called", () => {
  for (const schema of [
    z.object({ ids: z.array(z.string().refine(async () => true)) }),
    z.string().transform(async () => 1),
    v.objectAsync({}),
  ]) {
    expect(() => json("orders", { schema })).toThrow("asynchronous");
  }
  expect(() => json("orders", { schema: z.preprocess((text: string) => text.trim(), z.string()) })).not.toThrow();
});

test("registers a new version only if the schema differs semantically", async () => {
  const { danube } = await createFixture();
  const properties = {
    title: { anyOf: [{ type: "null" }, { type: "string" }] },
    kind: { enum: ["a"], type: "string" },
  };
  const definition = {
    type: "object",
    title: "Order",
    required: ["title", "kind"],
    properties,
    additionalProperties: {},
  };
  await danube.schemas.register("orders", { type: "json_schema", definition });
  await danube.schemas.setCompatibility("orders", "none");
  const versions: number[] = [];
  for (const title of [z.string().nullable(), z.string()]) {
    const schema = z.object({ kind: z.literal("a"), title });
    for (const register of ["evolve", undefined] as const) {
      await danube.createProducer({ topic, schema: json("orders", { schema, register }) });
    }
    versions.push((await danube.schemas.latest("orders")).version);
  }
  expect([versions, warningsOf(danube)]).toEqual([[1, 2], []]);
});

test("treats the result of z.toJSONSchema() as a JSON Schema", async () => {
  const definition = z.toJSONSchema(z.object({ id: z.string() }));
  const schema = json<{ id: string; extra?: number }>("orders", { schema: definition });
  const { danube, broker } = await createFixture();
  const orders = await danube.subscribe({ ...billing, schema });
  const { send } = await danube.createProducer({ topic, schema });

  expect(JSON.parse((await danube.schemas.latest("orders")).definition)).toEqual({ ...definition });
  await expect(send({ id: "a", extra: 1 })).rejects.toMatchObject({ code: "SCHEMA_REJECTED" });
  await broker.publish(topic, '{"id":"b","extra":2}');
  const { value: message } = await orders.messages({ limit: 1 })[Symbol.asyncIterator]().next();
  // The Zod schema itself would strip the member.
  expect(() => message.payload).toThrow("#/extra");
});

test.each([
  ["a date", z.date(), new Date(0)],
  ["a bigint", z.bigint(), 1n],
  ["a string", z.string(), "a"],
])("applies a preprocess function that modifies its argument once, beside %s", (_, member, other) => {
  const toCents = (order: { price: number }) => Object.assign(order, { price: `${100 * order.price}` });
  const { encode, decode } = json("orders", {
    schema: z.preprocess(toCents, z.object({ price: z.string(), other: member })),
  });
  expect(decode?.(encode({ price: 2, other } as never))).toEqual({ price: "200", other });
});

test.each([
  ["with options", z.toJSONSchema(z.object({ at: z.date() }), { unrepresentable: "any" })],
  ["from the toJSONSchema() method", z.object({ id: z.string() }).toJSONSchema()],
  ["draft 7", z.toJSONSchema(z.array(z.number()), { target: "draft-7" })],
  ["no keywords", z.toJSONSchema(z.any(), { target: "openapi-3.0" })],
])("registers a Zod-generated JSON Schema unchanged: %s", (_, definition) => {
  expect(json("orders", { schema: definition }).definition).toBe(JSON.stringify(definition));
});

test("uses and evolves the definition that an earlier release registered, without a warning", async () => {
  const { danube } = await createFixture();
  const schema = z.object({
    code: z.string().regex(/^[a-z]+$/i),
    count: z.coerce.number(),
    name: z.string().trim().max(5),
  });
  await danube.schemas.register("orders", { type: "json_schema", definition: z.toJSONSchema(schema, { io: "input" }) });
  const latestAfter = async (schema: z.ZodType) => {
    await danube.createProducer({ topic, schema: json("orders", { schema, register: "evolve" }) });
    return (await danube.schemas.latest("orders")).version;
  };

  expect(await latestAfter(schema)).toBe(1);
  expect(await latestAfter(schema.extend({ note: z.string().optional() }))).toBe(2);
  expect(await latestAfter(schema)).toBe(2);
  expect(warningsOf(danube)).toEqual([]);
});

test.each([z.object({ id: z.string() }), v.object({ id: v.string() }), type({ id: "string" })])(
  "says how to pass a schema that is given in place of the options (%#)",
  (schema) => {
    expect(() => json("orders", schema as never)).toThrow("in json(subject, { schema })");
  },
);

test("ignores annotations, but not types, when comparing unenforced definitions", () => {
  const withNote = (note: z.ZodType) => json("orders", { schema: z.preprocess((input) => input, z.object({ note })) });
  const { definition = "" } = withNote(z.string().describe("old"));
  expect(withNote(z.string().describe("new")).isSame?.(definition)).toBe(true);
  expect(withNote(z.number()).isSame?.(definition)).toBe(false);
});

test("Valibot: registers and applies a bigint default", () => {
  const schema = json("s", { schema: toStandardJsonSchema(v.object({ id: v.optional(v.bigint(), 5n) })) });
  expect(JSON.parse(schema.definition ?? "").properties).toEqual({ id: { default: "5" } });
  expect(schema.decode?.(schema.encode({}))).toEqual({ id: 5n });
});

test("blames the altered member, not a harmless one nearer to the root", () => {
  const schema = json("s", {
    schema: z.object({ at: z.date(), rows: z.array(z.object({ at: z.date().or(z.string()) })) }),
  });
  const at = new Date(0);
  expect(() => schema.encode({ at, rows: [{ at: "now" }, { at }] })).toThrow("#/rows/1/at: JSON turns a Date");
});
