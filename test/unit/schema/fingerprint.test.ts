import { expect, test } from "vitest";
import { fingerprintOf, toCanonicalText } from "../../../src/schema/fingerprint.ts";
import type { SchemaType } from "../../../src/schema/schema.ts";

// The first 16 digits of the fingerprints that Danube 0.23.0 returned for these definitions.
// biome-ignore format: a table
const seen: [SchemaType, string, string, string][] = [
  ["json_schema", "number notation", '{ "minimum": 1.0, "maximum": 1e3, "multipleOf": 0.01 }', "c51908e4777af3ce"],
  ["json_schema", "very large and small numbers", '{"enum":[9007199254740993,18446744073709551616,1e15,1e16,1e-5,1.5e-7,-0,-5]}', "85f083ddafc33deb"],
  ["json_schema", "properties sorted by UTF-8 bytes", '{"properties":{"10":{},"9":{},"b":{},"B":{},"é":{},"～":{},"😀":{},"__proto__":{}}}', "3111553b790c931d"],
  ["json_schema", "strings", String.raw`{"title":"\u00e9\u2028\u007f\u0001\/\"\\ 1.0"}`, "06da7dabd2a32c63"],
  ["avro", "a default of 0.0", '{"type":"record","name":"R","fields":[{"name":"a","type":"double","default":0.0}]}', "c332d9300721199c"],
  ["avro", "null doc, aliases and namespace", '{"type":"record","name":"R","doc":null,"aliases":null,"namespace":null,"fields":[]}', "579ac9aa48a4eca4"],
  ["avro", "names within a namespace", '{"type":"record","name":"n.R","aliases":["Q","x.Z"],"fields":[{"name":"a","type":{"type":"fixed","name":"F","size":2},"aliases":["old"],"doc":"d","order":"ignore"},{"name":"b","type":"F"}]}', "60d03b1e87f41679"],
  ["avro", "type attributes on the field", '{"type":"record","name":"R","fields":[{"name":"a","type":"array","items":"int"},{"name":"b","type":"int","logicalType":"date","more":1}]}', "fd9a85c55557abee"],
  ["avro", "a decimal", '{"type":"record","name":"R","fields":[{"name":"a","type":{"type":"bytes","logicalType":"decimal","precision":9}}]}', "82cc12e3cb480c0d"],
  ["avro", "a decimal of fixed size", '{"type":"record","name":"R","fields":[{"name":"a","type":{"type":"fixed","name":"F","size":4,"logicalType":"decimal","precision":5}}]}', "2fde997cb94a4672"],
  ["avro", "a decimal whose scale exceeds its precision", '{"type":"record","name":"R","fields":[{"name":"a","type":{"type":"bytes","logicalType":"decimal","precision":2,"scale":9}}]}', "1c18b972894cd3eb"],
  ["avro", "a uuid of 16 bytes", '{"type":"record","name":"R","fields":[{"name":"a","type":{"type":"fixed","name":"F","size":16,"logicalType":"uuid"}}]}', "082a25b0b24c50ae"],
  ["avro", "a uuid of 15 bytes", '{"type":"record","name":"R","fields":[{"name":"a","type":{"type":"fixed","name":"F","size":15,"logicalType":"uuid"}}]}', "3dcd2ce861fb5b01"],
  ["avro", "a duration", '{"type":"record","name":"R","fields":[{"name":"a","type":{"type":"fixed","name":"F","size":12,"logicalType":"duration"}}]}', "0ff525e3459b048c"],
  ["avro", "a logical type on the wrong underlying type", '{"type":"record","name":"R","fields":[{"name":"a","type":{"type":"string","logicalType":"date"}}]}', "1b4b1081b05eb0da"],
  ["avro", "an unknown logical type", '{"type":"record","name":"R","fields":[{"name":"a","type":{"type":"array","items":"int","logicalType":"set"}}]}', "5aa084be40c19306"],
  ["avro", "a logical type on a nested type object", '{"type":"record","name":"R","fields":[{"name":"a","type":{"type":{"type":"long"},"logicalType":"timestamp-millis"}}]}', "1487b859a07d5967"],
];

test.each(seen)("matches the broker's %s fingerprint: %s", async (type, _, definition, digits) => {
  expect((await fingerprintOf(type, definition))?.slice(0, 23)).toBe(`sha256:${digits}`);
});

test("returns undefined for an invalid definition", async () => {
  expect(await fingerprintOf("avro", "5 apples")).toBeUndefined();
  expect(await fingerprintOf("json_schema", '{"a":')).toBeUndefined();
});

test("runs in linear time on long input", () => {
  const definition = JSON.stringify({ title: '\\"1.0 '.repeat(300_000) });
  expect(toCanonicalText("json_schema", definition)).toBe(definition);
});
