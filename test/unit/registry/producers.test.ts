// Which producers start if their definition is not the registered one.

import { describe, expect, test } from "vitest";
import { z } from "zod";
import { type AvroEncoding, avro } from "../../../src/entries/avro.ts";
import { type Danube, json, registerSchema, type Schema } from "../../../src/entries/main.ts";
import { createFixture } from "../../support/fixture.ts";

type AnySchema = Schema<never, unknown>;

const record = (type: unknown, encoding: AvroEncoding = "container", doc?: string): AnySchema =>
  avro("s", { schema: { type: "record", name: "Order", doc, fields: [{ name: "due", type }] }, encoding });
const decimal = (scale: number) => ({ type: "bytes", logicalType: "decimal", precision: 9, scale });
const time = (unit: string) => ({ type: "long", logicalType: `timestamp-${unit}` });
const symbols = (...names: string[]) => ({ type: "enum", name: "State", symbols: names });
const zod = (fields: z.ZodRawShape) => json("s", { schema: z.object(fields) });

async function registryWith(...schemas: AnySchema[]): Promise<Danube> {
  const { danube } = await createFixture();
  for (const schema of schemas) {
    await registerSchema(danube, schema, { strict: false });
  }
  return danube;
}

const start = (danube: Danube, schema: AnySchema) =>
  danube.createProducer({ topic: "/default/orders", schema }).then(
    () => "started",
    (error) => `${error.code}: ${error.message}`,
  );
const misread = expect.stringMatching(/^SCHEMA_MISMATCH: consumers of version 1 of s would misread .* "none"/);

test.each<[string, AnySchema, AnySchema]>([
  [
    "a finer time of day in JSON",
    record({ type: "int", logicalType: "time-millis" }, "json"),
    record({ type: "long", logicalType: "time-micros" }, "json"),
  ],
  ["another time unit", record(time("millis")), record(time("micros"))],
  ["another nullable time unit", record(["null", time("millis")], "json"), record(["null", time("micros")], "json")],
  ["text for a decimal", record(decimal(2)), record("string")],
])("a producer with %s does not start, except in the mode none", async (_, registered, schema) => {
  const danube = await registryWith(registered);
  for (const version of [undefined, 1, "latest"] as const) {
    expect(await start(danube, { ...schema, version })).toEqual(misread);
  }
  expect(danube.status().warnings).toEqual([]);
  await danube.schemas.setCompatibility("s", "none");
  expect(await start(danube, schema)).toBe("started");
});

test.each<[string, AnySchema, AnySchema]>([
  ["a new Avro symbol, which consumers reject", record(symbols("A")), record(symbols("A", "B"))],
  ["another scale in plain JSON", record(decimal(2), "plain-json"), record(decimal(1), "plain-json")],
  ["a wider JSON type, which consumers may reject", zod({ id: z.string() }), zod({ id: z.string().nullable() })],
])("a producer with %s starts", async (_, registered, schema) => {
  expect(await start(await registryWith(registered), schema)).toBe("started");
});

test("a rolled back producer starts, but not one that only has an older version's fingerprint", async () => {
  // Fingerprints ignore the scale of a decimal that has no precision.
  const amount = (scale: number) => ({ ...decimal(scale), precision: undefined });
  const danube = await registryWith(record(amount(2), "datum"), record(["null", amount(2)], "datum"));
  expect(await start(danube, record(amount(2), "datum"))).toBe("started");
  expect(await start(danube, record(amount(3), "datum"))).toEqual(misread);
});

describe('"evolve"', () => {
  const evolving = (schema: AnySchema): AnySchema => ({ ...schema, register: "evolve" });

  test.each<[string, AnySchema, AnySchema]>([
    ["JSON", zod({ id: z.string() }), zod({ id: z.string(), country: z.string() })],
    ["Avro", record(time("millis"), "datum"), record(time("micros"), "datum", "In microseconds")],
  ])("registers a breaking %s change only in the mode none, and then rolls back", async (_, before, after) => {
    const danube = await registryWith(before);
    expect(await start(danube, evolving(after))).toMatch(/^SCHEMA_INCOMPATIBLE: .* mode to "none"/);
    expect(await danube.schemas.versions("s")).toHaveLength(1);
    await danube.schemas.setCompatibility("s", "none");
    expect(await start(danube, evolving(after))).toBe("started");
    await danube.schemas.setCompatibility("s", "backward");
    expect([await start(danube, evolving(before)), await start(danube, evolving(after))]).toEqual([
      "started",
      "started",
    ]);
    expect(danube.status().warnings).toEqual([]);
  });
});
