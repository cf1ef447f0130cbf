// Which producers start if their definition is not the registered one.

import { describe, expect, test } from "vitest";
import { z } from "zod";
import { avro } from "../../../src/entries/avro.ts";
import { type Danube, json, registerSchema, type Schema } from "../../../src/entries/main.ts";
import { createFixture } from "../../support/fixture.ts";

type AnySchema = Schema<never, unknown>;

const record = (type: unknown, doc?: string): AnySchema =>
  avro("s", { schema: { type: "record", name: "Order", doc, fields: [{ name: "due", type }] } });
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
    "a finer time of day",
    record({ type: "int", logicalType: "time-millis" }),
    record({ type: "long", logicalType: "time-micros" }),
  ],
  ["another time unit", record(time("millis")), record(time("micros"))],
  ["another nullable time unit", record(["null", time("millis")]), record(["null", time("micros")])],
  ["text for a decimal", record(decimal(2)), record("string")],
  ["a new symbol", record(symbols("A")), record(symbols("A", "B"))],
])("an Avro producer with %s does not start, even in the mode none", async (_, registered, schema) => {
  const danube = await registryWith(registered);
  await danube.schemas.setCompatibility("s", "none");
  for (const version of [undefined, 1, "latest"] as const) {
    expect(await start(danube, { ...schema, version })).toMatch(/^SCHEMA_MISMATCH: /);
  }
  expect(danube.status().warnings).toEqual([]);
});

test.each<[string, AnySchema, AnySchema]>([
  ["a wider JSON type, which consumers may reject", zod({ id: z.string() }), zod({ id: z.string().nullable() })],
])("a producer with %s starts", async (_, registered, schema) => {
  expect(await start(await registryWith(registered), schema)).toBe("started");
});

test("a rolled back producer starts, but not one that only has an older version's fingerprint", async () => {
  // Fingerprints ignore the scale of a decimal that has no precision.
  const amount = (scale: number) => ({ ...decimal(scale), precision: undefined });
  const danube = await registryWith(record(amount(2)), record(["null", amount(2)]));
  expect(await start(danube, record(amount(2)))).toBe("started");
  expect(await start(danube, record(amount(3)))).toEqual(misread);
});

describe('"evolve"', () => {
  const evolving = (schema: AnySchema): AnySchema => ({ ...schema, register: "evolve" });

  test.each<[string, AnySchema, AnySchema]>([
    ["JSON", zod({ id: z.string() }), zod({ id: z.string(), country: z.string() })],
    ["Avro", record(time("millis")), record(time("micros"), "In microseconds")],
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
