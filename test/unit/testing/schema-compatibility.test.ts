import { Code } from "@connectrpc/connect";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { type Fixture, failure, integer, object, record, startFixture, text } from "./registry.ts";

// Expected values are the responses of a real Danube 0.23.0 to the same calls.

let fixture: Fixture;

beforeAll(async () => {
  fixture = await startFixture();
});
afterAll(() => fixture[Symbol.asyncDispose]());

/** An edit, and a part of the errors in each direction. An empty text means that the broker accepts the edit. */
type Row = [what: string, old: unknown, next: unknown, backward: string, forward: string];

async function expectErrors(type: string, [, old, next, backward, forward]: Row): Promise<void> {
  const subject = crypto.randomUUID();
  await fixture.register(subject, type, old);
  for (const [mode, part] of Object.entries({ backward, forward })) {
    const errors = (await fixture.compatible(subject, type, next, mode)).join("; ");
    expect(errors, mode).toEqual(part && expect.stringContaining(part));
  }
}

describe("modes", () => {
  const setMode = (subject: string, compatibilityMode: string) =>
    fixture.registry.setCompatibilityMode({ subject, compatibilityMode });

  test('defaults to "backward", and "full" reports both directions', async () => {
    await fixture.register("modes", "json_schema", object({ a: text }, ["a"]));
    const next = object({ a: text, b: text }, ["b"]);
    const backward = "backward incompatible at /: field 'b' is required by the new schema but absent in the old schema";
    const forward = "forward incompatible at /: field 'a' is required by the old schema but optional in the new schema";
    expect(await failure(fixture.register("modes", "json_schema", next))).toEqual([
      Code.FailedPrecondition,
      `schema is not backward compatible with subject 'modes': ${backward}`,
    ]);
    await setMode("modes", "full");
    expect(await fixture.compatible("modes", "json_schema", next)).toEqual([backward, forward]);
  });

  test('"none" allows any change except that of the type', async () => {
    await fixture.register("none", "json_schema", text);
    await setMode("none", "none");
    expect(await fixture.register("none", "json_schema", integer)).toMatchObject({ version: 2 });
    expect(await failure(fixture.register("none", "string"))).toEqual([
      Code.FailedPrecondition,
      "subject 'none' holds json_schema schemas; a string schema cannot be added",
    ]);
    expect(await fixture.compatible("none", "string", "")).toEqual([
      "subject 'none' holds json_schema schemas, not string",
    ]);
  });

  test("compares only with the latest version, and returns an earlier version without a check", async () => {
    for (const definition of [object({ a: text }, ["a"]), object({}), object({ a: integer })]) {
      await fixture.register("latest", "json_schema", definition);
    }
    const first = await fixture.register("latest", "json_schema", object({ a: text }, ["a"]));
    expect(first).toMatchObject({ version: 1, isNewVersion: false });
  });
});

describe("JSON Schema", () => {
  const closed = (properties: object) => ({ properties, additionalProperties: false });
  const nullable = (schema: unknown) => ({ anyOf: [schema, { type: "null" }] });
  const defining = (schema: object, a: unknown) => ({ ...schema, $defs: { a, b: { $ref: "#/$defs/a" } } });
  const a = { $ref: "#/$defs/a" };
  const tree = (value: unknown) => object({ value, children: { items: { $ref: "#" } } });
  const anchored = (title: string) => ({ title, $ref: "#a", $defs: { a: { $anchor: "a" } } });
  const tuple = (...items: unknown[]) => ({ $schema: "http://json-schema.org/draft-07/schema#", items });
  const unsupported = (name: string) => [`unsupported construct '${name}'`, `unsupported construct '${name}'`] as const;

  // biome-ignore format: one edit per line
  test.each<Row>([
    ["annotations", { title: "a", default: 1 }, { description: "b" }, "", ""],
    ["an optional property of an open object", object({}), object({ a: text }), "", ""],
    ["a property of a closed object", closed({}), closed({ a: text }), "", "at /properties/a: property 'a' is allowed by the new schema but rejected by the old schema"],
    ["closing an object", {}, closed({}), "the new schema closes additionalProperties", ""],
    ["typed additional properties", {}, { additionalProperties: text }, "the new schema constrains additionalProperties", ""],
    ["the type of additional properties", { additionalProperties: integer }, { additionalProperties: { type: "number" } }, "", "at /additionalProperties: type [number]"],
    ["a property that was an additional one", { additionalProperties: text }, { properties: { a: integer }, additionalProperties: text }, "at /properties/a: type [string]", "at /properties/a: type [integer]"],
    ["a list of types", text, { type: ["string", "null"] }, "", "type [null] of the new schema is not accepted by the old schema ([string])"],
    ["a dropped type", text, {}, "", "the new schema allows any type, the old schema only [string]"],
    ["an enum value", { const: "a" }, { enum: ["a", "b"] }, "", 'enum values ["b"] of the new schema'],
    ["a dropped enum", { enum: [1] }, integer, "", "the old schema restricts values to an enum"],
    ["the spelling of a number", '{"const":1}', '{"const":1.0}', "enum values [1]", "type [number] of the new schema"],
    ["a lower bound", { minimum: 1 }, { minimum: 0.5 }, "", "'minimum' tightened from 0.5 (new schema) to 1 (old schema)"],
    ["an upper bound", { maxLength: 2 }, { maxLength: 1 }, "'maxLength' tightened from 2 (old schema) to 1 (new schema)", ""],
    ["an implied bound", { minimum: 1 }, { exclusiveMinimum: 0 }, "'exclusiveMinimum' 0 added by the new schema", "'minimum' 1 added"],
    ["a dropped pattern", { pattern: "a" }, {}, "", "'pattern' \"a\" in the old schema is not guaranteed by the new schema"],
    ["the type of items", {}, { items: text }, "at /items: the old schema allows any type", ""],
    ["a schema that rejects everything", false, text, "", "the old schema rejects every document"],
    ["a recursive schema", tree(integer), tree({ type: "number" }), "", "at /properties/value: type [number]"],
    ["the target of a reference", defining(a, text), defining(a, integer), "type [string]", "type [integer]"],
    // Safe edits that the broker rejects.
    ["a description under anyOf", nullable(text), nullable({ ...text, description: "a" }), ...unsupported("anyOf")],
    ["an unknown keyword", {}, { "x-owner": "a" }, ...unsupported("x-owner")],
    ["a tuple", tuple(text), tuple({ ...text, title: "a" }), ...unsupported("items")],
    ["a schema with an anchor", anchored("a"), anchored("b"), ...unsupported("$ref")],
    // Breaking edits that the broker accepts.
    ["a reference under anyOf", defining(nullable(a), text), defining(nullable(a), integer), "", ""],
    ["a reference to a reference", defining({ $ref: "#/$defs/b" }, text), defining({ $ref: "#/$defs/b" }, integer), "", ""],
    ["a sibling of a reference", defining(a, text), defining({ ...a, maxLength: 1 }, text), "", ""],
  ])("%s", (...row) => expectErrors("json_schema", row));
});

describe("Avro", () => {
  const of = (type: unknown) => record([{ name: "a", type }]);
  const enumOf = (symbols: string[]) => ({ type: "enum", name: "E", symbols, default: "A" });
  const fixed = (size: number) => ({ type: "fixed", name: "F", size });
  const decimal = { type: "bytes", logicalType: "decimal", precision: 9 };
  const duration = { ...fixed(12), logicalType: "duration" };
  const pair = (a: unknown, b: unknown) => record(Object.entries({ a, b }).map(([name, type]) => ({ name, type })));
  const mismatch = "Field 'a' in reader schema does not match the type in the writer schema";
  const inBoth = (part: string) => [part, part] as const;

  // biome-ignore format: one edit per line
  test.each<Row>([
    ["a field with a default", record([]), record([{ name: "a", type: ["null", "int"], default: null }]), "", ""],
    ["a field without a default", record([]), of(["null", "int"]), "backward incompatible: the new schema cannot read data written with the old one: Incompatible schemata! Field 'a' in reader schema must have a default value", ""],
    ["a renamed field", of("int"), record([{ name: "b", type: "int", aliases: ["a"] }]), "", "Field 'a' in reader schema must have a default"],
    ["a field's type", of("int"), of("long"), "", mismatch],
    ["a promotion", '"float"', '"double"', "", "Unknown type for 'writers_schema'"],
    ["strings and bytes", '"string"', '"bytes"', "", ""],
    ["a logical type", '"int"', { type: "int", logicalType: "date" }, "", ""],
    ["another logical type", { type: "long", logicalType: "timestamp-millis" }, { type: "long", logicalType: "time-micros" }, "should have been [TimestampMillis, Long]", "should have been [TimeMicros, Long]"],
    ["the type of items", { type: "array", items: "int" }, { type: "array", items: "long" }, "", "should have been [Long, Float, Double"],
    ["a nullable type", '"int"', ["null", "int"], "", "Unknown type for 'writers_schema'"],
    ["a union branch", ["null", "int"], ["long", "null", "string"], "", "All elements in union must match"],
    ["a union of one scalar", '"int"', ["int"], "", ""],
    ["a namespace", record([]), record([], { namespace: "shop" }), "", ""],
    ["a size", fixed(1), fixed(2), ...inBoth("Name and size don't match for fixed")],
    ["a recursive record", of(["null", "User"]), { ...of(["null", "User"]), doc: "a" }, "", ""],
    // Safe edits that the broker rejects.
    ["a union of one record", record([]), [record([])], "", "The writers_schema should have been [Record]"],
    ["a symbol of an enum with a default", enumOf(["A"]), enumOf(["A", "B"]), "", "Reader's symbols must contain all"],
    ["a renamed record", record([]), record([], { name: "Person", aliases: ["User"] }), ...inBoth("The name must be the same")],
    ["a record with a decimal", of(decimal), { ...of(decimal), doc: "a" }, ...inBoth(mismatch)],
    ["a record with a duration", of(duration), { ...of(duration), doc: "a" }, ...inBoth(mismatch)],
    ["a field whose name is another's alias", record([{ name: "a", type: "int" }, { name: "b", type: "int", aliases: ["a"] }]), of("int"), "Field 'a' in reader schema must have a default", ""],
    ["the place of a type's definition", pair(fixed(1), "F"), record([{ name: "b", type: fixed(1) }, { name: "a", type: "F" }]), "Field 'b'", mismatch],
  ])("%s", (...row) => expectErrors("avro", row));
});
