// Which producers start if their definition is not the registered one.

import { create, createFileRegistry, type DescMessage } from "@bufbuild/protobuf";
import { FileDescriptorSetSchema, file_google_protobuf_empty } from "@bufbuild/protobuf/wkt";
import { describe, expect, test } from "vitest";
import { z } from "zod";
import { parseProto } from "../../../src/cli/protobuf-source.ts";
import { type AvroEncoding, avro } from "../../../src/entries/avro.ts";
import { type Danube, json, registerSchema, type Schema } from "../../../src/entries/main.ts";
import { protobuf } from "../../../src/entries/protobuf.ts";
import { createFixture } from "../../support/fixture.ts";

type AnySchema = Schema<never, unknown>;

function proto(source: string, name = "Order"): AnySchema {
  const file = [file_google_protobuf_empty.proto, ...parseProto(`syntax = "proto3"; ${source}`, undefined, true)];
  return protobuf("s", createFileRegistry(create(FileDescriptorSetSchema, { file })).getMessage(name) as DescMessage);
}
const order = (fields: string, others = "") => proto(`message Order { ${fields} } ${others}`);
const states = (values: string) => order("State state = 1;", `enum State { NONE = 0; ${values} }`);
const record = (type: unknown, encoding: AvroEncoding = "container", doc?: string): AnySchema =>
  avro("s", { schema: { type: "record", name: "Order", doc, fields: [{ name: "due", type }] }, encoding });
const decimal = (scale: number) => ({ type: "bytes", logicalType: "decimal", precision: 9, scale });
const time = (unit: string) => ({ type: "long", logicalType: `timestamp-${unit}` });
const symbols = (...names: string[]) => ({ type: "enum", name: "State", symbols: names });
const zod = (fields: z.ZodRawShape) => json("s", { schema: z.object(fields) });

const fields = "int32 price = 1; int32 qty = 2;";
const swapped = "int32 qty = 1; int32 price = 2;";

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
  ["swapped fields", order(fields), order(swapped)],
  ["a moved field", order(fields), order("int32 price = 1; int32 qty = 3;")],
  ["a field that takes another's number", order(fields), order("int32 qty = 1; reserved 2;")],
  [
    "a new field in the place of a moved one",
    order("int32 price = 1; reserved 2;"),
    order("int32 tax = 1; int32 price = 2;"),
  ],
  ["a wider type", order("int32 id = 1;"), order("int64 id = 1;")],
  ["a shifted enum", states("PAID = 1;"), states("NEW = 1; PAID = 2;")],
  ["fields that leave a oneof", order(`oneof one { ${fields} }`), order(fields)],
  [
    "a nested swap",
    order("Line line = 1;", `message Line { ${fields} }`),
    order("Line line = 1;", `message Line { ${swapped} }`),
  ],
  ["a renamed message with swapped fields", order(fields), proto(`message Sale { ${swapped} }`, "Sale")],
  [
    "a renamed message with swapped fields and without a well-known type",
    proto(`import "google/protobuf/empty.proto"; message Order { ${fields} google.protobuf.Empty none = 3; }`),
    proto(`message Sale { ${swapped} }`, "Sale"),
  ],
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
  ["a renamed field", order(fields), order("int32 price = 1; int32 quantity = 2;")],
  ["a new field", order(fields), order(`${fields} string note = 3;`)],
  ["a renamed message", order(fields), proto(`message Sale { ${fields} }`, "Sale")],
  [
    "a renamed message that fits one of several",
    proto(`message Search { ${swapped} } message Order { ${fields} }`),
    proto(`message Sale { ${fields} }`, "Sale"),
  ],
  ["a new message", order(fields), proto(`message Order { ${fields} } message Sale { ${swapped} }`, "Sale")],
  [
    "a break in another message",
    order(fields, `message Search { ${fields} }`),
    order(fields, `message Search { ${swapped} }`),
  ],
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

test("producers of two messages of one file are checked separately", async () => {
  const danube = await registryWith(order(fields, `message Sale { ${fields} }`));
  const source = `message Order { ${fields} } message Sale { ${swapped} }`;
  const results = await Promise.all(["Order", "Sale"].map((name) => start(danube, proto(source, name))));
  expect(results).toEqual(["started", misread]);
});

describe('"evolve"', () => {
  const evolving = (schema: AnySchema): AnySchema => ({ ...schema, register: "evolve" });

  test.each<[string, AnySchema, AnySchema]>([
    ["JSON", zod({ id: z.string() }), zod({ id: z.string(), country: z.string() })],
    ["Avro", record(time("millis"), "datum"), record(time("micros"), "datum", "In microseconds")],
    ["Protobuf", order(fields), order(swapped)],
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

  test("warns that it cannot compare .proto text", async () => {
    const withText = (text: string) => ({ ...order(fields), definition: `message Order { ${text} }` });
    const danube = await registryWith(withText(fields));
    expect(await start(danube, evolving(withText(swapped)))).toBe("started");
    expect(danube.status().warnings).toMatchObject([
      { code: "SCHEMA_IGNORED", message: expect.stringContaining("cannot compare") },
    ]);
  });
});
