import { expect, test } from "vitest";
import { avro } from "../../../src/entries/avro.ts";
import { anyAvro } from "../../support/avro-writers.ts";

const schema = {
  type: "record",
  name: "Visit",
  fields: [
    { name: "referrer", type: ["null", "string"], default: null },
    { name: "id", type: ["null", "long"] },
    { name: "price", type: ["null", { type: "bytes", logicalType: "decimal", precision: 6, scale: 2 }] },
    { name: "user", type: ["null", { type: "record", name: "User", fields: [{ name: "name", type: "string" }] }] },
    { name: "labels", type: ["null", "string", { type: "map", values: "string" }] },
  ],
};
const plainJson = anyAvro("s", { schema, encoding: "plain-json" });
const wrapped = anyAvro("s", { schema, encoding: "json" });
const utf8 = (text: string) => new TextEncoder().encode(text);

test("encodes union values without a wrapper object", () => {
  const visit = { referrer: "mail", id: 2n ** 60n, price: "-12.3", user: { name: "Ada" }, labels: { string: "x" } };
  const text =
    '{"referrer":"mail","id":1152921504606846976,"price":"-12.30","user":{"name":"Ada"},"labels":{"string":"x"}}';
  expect(new TextDecoder().decode(plainJson.encode(visit))).toBe(text);
  expect(plainJson.decode?.(utf8(text))).toEqual(wrapped.decode?.(wrapped.encode(visit)));
});

test("reads missing optional fields as null and ignores unknown fields", () => {
  expect(plainJson.decode?.(utf8('{"added":1}'))).toEqual({
    referrer: null,
    id: null,
    price: null,
    user: null,
    labels: null,
  });
});

test.each([
  ['{"id":"5"}', /id must be .+, received string/],
  ['{"price":"N/A"}', /price must be .+, received string/],
  ['{"user":{}}', /user\.name must be "string", received undefined/],
])("rejects %s", (text, problem) => {
  expect(() => plainJson.decode?.(utf8(text))).toThrow(problem);
});

test.each(['{"referrer":"mail"}', '{"id":null,"price":null,"user":{"name":"Ada"}}'])(
  'suggests "plain-json" when the "json" encoding cannot decode %s',
  (text) => {
    expect(() => wrapped.decode?.(utf8(text))).toThrow('use the encoding "plain-json"');
  },
);

test.each([
  [{ id: 1, cents: 500, fee: 2 }, { Paid: { id: 1, cents: 500 } }],
  [{ id: 1, fee: 2 }, { Created: { id: 1 } }],
])("an added field does not change the record that a union selects: %j", (event, expected) => {
  const record = (name: string, ...fields: string[]) => ({
    type: "record",
    name,
    fields: fields.map((name) => ({ name, type: "int", default: 0 })),
  });
  const fields = [{ name: "event", type: [record("Created", "id"), record("Paid", "id", "cents")] }];
  const { decode } = avro("s", { schema: { type: "record", name: "Envelope", fields }, encoding: "plain-json" });
  expect(decode?.(utf8(JSON.stringify({ event })))).toEqual({ event: expected });
});

const recordOf = (name: string, types: object) => ({
  type: "record",
  name,
  fields: Object.entries(types).map(([name, type]) => ({ name, type })),
});

test.each([
  ["round a number", { n: "double" }, { n: "float", unit: "int" }, { n: 16777217.25, unit: 1, added: 1 }],
  [
    "omit another object's field",
    { from: recordOf("Named", { name: "int" }), to: recordOf("Empty", {}) },
    { from: "Empty", to: "Named", unit: "int" },
    { from: { name: 1 }, to: { name: 2 }, unit: 1 },
  ],
])("a union keeps its first record if a later one would %s", (_, first, second, event) => {
  const schema = recordOf("Envelope", { event: [recordOf("First", first), recordOf("Second", second)] });
  const { decode } = avro("s", { schema, encoding: "plain-json" });
  expect(decode?.(utf8(JSON.stringify({ event })))).toHaveProperty("event.First");
});
