import { readFileSync } from "node:fs";
import type { DescMessage } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { StreamMessageSchema } from "../../../../../gen/danube/danube_api_pb.ts";
import { BrokerInfoSchema } from "../../../../../gen/danube_admin/danube_admin_pb.ts";
import { RegisterSchemaRequestSchema } from "../../../../../gen/danube_schema/schema_registry_pb.ts";
import { bundleProto } from "../../../../../src/cli/protobuf-source.ts";
import { protobufIncompatibilities } from "../../../../../src/cli/schema/evolution/protobuf.ts";
import { protobuf } from "../../../../../src/schema/protobuf/protobuf.ts";

const message = (...fields: string[]) => `syntax = "proto3";\nmessage Order { ${fields.join(" ")} }`;

test.each<[string, string, string, string[]]>([
  ["a new field", message("string id = 1;", "int32 n = 2;"), message("string id = 1;"), []],
  ["a removed field", message("reserved 1;"), message("string id = 1;"), []],
  [
    "a changed field type",
    message("int32 id = 1;"),
    message("string id = 1;"),
    ["Order, field 1: written as string, read as int32 (id)"],
  ],
  ["a wire-compatible field type", message("int64 n = 1;"), message("uint32 n = 1;"), []],
  [
    "a reused field number",
    message("string phone = 1;"),
    message("string email = 1;"),
    ['Order, field 1: written as "email", read as "phone"'],
  ],
  [
    "a repeated field that becomes singular",
    message("string id = 1;"),
    message("repeated string id = 1;"),
    ["Order, field 1: written as repeated string, read as string (id)"],
  ],
  [
    "fields moved into a oneof",
    message("oneof id { string a = 1; int32 b = 2; }"),
    message("string a = 1;", "bool b = 2;"),
    ["Order, field 2: may be set together with field 1, but the reader's oneof keeps only one of them"],
  ],
  [
    "a changed map value type",
    message("map<string, shop.Money> m = 1;"),
    message("map<string, int32> m = 1;"),
    ["Order, field 1: written as map from string to int32, read as map from string to Money (m)"],
  ],
  ["an int32 that becomes an enum", `${message("Kind k = 1;")} enum Kind { NONE = 0; }`, message("int32 k = 1;"), []],
  [
    "a changed nested message",
    message("message Line { bool a = 1; }"),
    message("message Line { double a = 1; }"),
    ["Order.Line, field 1: written as double, read as bool (a)"],
  ],
  [
    "an optional field that becomes required",
    "message Order { required bool a = 1; }",
    "message Order { optional bool a = 1; }",
    ["Order, field 1: required by the reader, but may be missing (a)"],
  ],
  [
    "a definition with options and comments",
    message('string a = 1 [(x) = { b: "}" }, deprecated = true]; // ; }', "\n/* } */ bool c = 2;"),
    message("bool c = 2;"),
    [],
  ],
  ["a renamed message", message(), "message Other {}", ["written as Other, read as Order"]],
])("checks the compatibility of a Protobuf schema with %s", (_, reader, writer, expected) => {
  expect(protobufIncompatibilities(reader, writer)).toEqual(expected);
});

test.each<[string, DescMessage]>([
  ["danube/danube_api.proto", StreamMessageSchema],
  ["danube_admin/danube_admin.proto", BrokerInfoSchema],
  ["danube_schema/schema_registry.proto", RegisterSchemaRequestSchema],
])("treats the source file %s as equivalent to its compiled descriptors", (file, descriptor) => {
  const text = readFileSync(new URL(`../../../../../proto/${file}`, import.meta.url), "utf8");
  const descriptors = protobuf("s", descriptor).definition as string;
  expect(protobufIncompatibilities(text, descriptors)).toEqual([]);
  expect(protobufIncompatibilities(descriptors, text)).toEqual([]);
  const changed = text.replaceAll(" string ", " fixed32 ");
  expect(protobufIncompatibilities(changed, descriptors).length).toBeGreaterThan(5);
});

test.each(["{}", "message A {", "message A { string = 1; }"])("rejects %s as an invalid .proto file", (text) => {
  expect(() => protobufIncompatibilities(text, message())).toThrow("invalid .proto file: illegal");
});

test("requires a definition to contain at least one message type", () => {
  expect(() => protobufIncompatibilities("enum A { B = 0; }", message())).toThrow("contains no message types");
  const imports = 'syntax = "proto3"; import "shop/money.proto"; message Order { shop.Money m = 1; }';
  expect(protobufIncompatibilities(imports, imports.replace("Money", "Price"))).toEqual([
    "Order, field 1: written as Price, read as Money (m)",
  ]);
});

const edition = (text: string, options = "") =>
  `edition = "2023"; ${options} message Order { ${text} } message Line {}`;
const sameNamedMessages = (type: string) =>
  `${message(`${type} a = 1;`)} message A { message S { string x = 1; } } message B { message S { int32 x = 1; } } message C { enum S { Z = 0; } }`;

const states = (values: string) => `${message("State a = 1;")} enum State { A = 0; ${values} }`;
const closedStates = (values: string) => `message Order { optional State a = 1; } enum State { A = 0; ${values} }`;

const entries = (key: string, value: string) =>
  message(`message Entry { ${key} key = 1; ${value} value = 2; } repeated Entry a = 1;`);

test.each<[string, string, string, boolean]>([
  [
    "two oneofs become one",
    message("oneof x { bool a = 1; bool b = 2; }"),
    message("oneof x { bool a = 1; } oneof y { bool b = 2; }"),
    false,
  ],
  [
    "a field moves into a oneof together with a new field",
    message("oneof x { bool a = 1; bool b = 2; }"),
    message("bool a = 1;"),
    true,
  ],
  [
    "a oneof is split into plain fields",
    message("bool a = 1; bool b = 2;"),
    message("oneof x { bool a = 1; bool b = 2; }"),
    true,
  ],
  ["a type becomes a message with the same short name", sameNamedMessages("B.S"), sameNamedMessages("A.S"), false],
  ["a type becomes an enum with the same short name", sameNamedMessages("C.S"), sameNamedMessages("A.S"), false],
  ["a map becomes a list of its entries", entries("string", "int32"), message("map<string, int32> a = 1;"), true],
  ["a list of entries becomes a map", message("map<string, int64> a = 1;"), entries("string", "int32"), true],
  [
    "a map becomes a list of entries with a different key type",
    entries("int32", "int32"),
    message("map<string, int32> a = 1;"),
    false,
  ],
  [
    "a map becomes a list of entries with a different value type",
    entries("string", "string"),
    message("map<string, int32> a = 1;"),
    false,
  ],
  ["a map becomes a list of its values", message("repeated int32 a = 1;"), message("map<string, int32> a = 1;"), false],
  ["an int64 becomes an int32", message("int32 a = 1;"), message("int64 a = 1;"), false],
  ["an int32 becomes a uint32", message("uint32 a = 1;"), message("int32 a = 1;"), false],
  ["a uint32 becomes an int32", message("int32 a = 1;"), message("uint32 a = 1;"), false],
  ["a sint32 becomes a sint64", message("sint64 a = 1;"), message("sint32 a = 1;"), true],
  ["a map's key becomes narrower", message("map<int32, bool> a = 1;"), message("map<int64, bool> a = 1;"), false],
  ["a string becomes bytes", message("bytes a = 1;"), message("string a = 1;"), true],
  ["bytes become a string", message("string a = 1;"), message("bytes a = 1;"), false],
  ["an enum becomes a uint32", message("uint32 a = 1;"), states("B = 1;"), true],
  ["an enum with a negative value becomes a uint32", message("uint32 a = 1;"), states("B = -1;"), false],
  ["an enum with three values becomes a bool", message("bool a = 1;"), states("B = 1; C = 2;"), false],
  ["a bool becomes a closed enum", closedStates("B = 1;"), message("bool a = 1;"), true],
  ["a bool becomes a closed enum without 1", closedStates("B = 2;"), message("bool a = 1;"), false],
  ["an int32 becomes a closed enum", closedStates("B = 1;"), message("int32 a = 1;"), false],
  ["an open enum loses a value", states(""), states("B = 1;"), true],
  ["a closed enum loses a value", closedStates(""), closedStates("B = 1;"), false],
  ["an enum value moves", states("B = 2;"), states("B = 1;"), false],
  ["an enum value moves from the end of a reserved range", states("reserved 1 to 2; B = 3;"), states("B = 2;"), true],
  [
    "a field moves from the end of a reserved range",
    message("reserved 1 to 2; bool a = 4;"),
    message("bool a = 2;"),
    true,
  ],
  ["a field moves from after a reserved range", message("reserved 1 to 2; bool a = 4;"), message("bool a = 3;"), false],
  [
    "an old reader has a field that the writer has retired",
    message("bool a = 1;"),
    message("reserved 1; bool a = 2;"),
    true,
  ],
  ["a singular field becomes repeated", message("repeated string a = 1;"), message("string a = 1;"), true],
  [
    "a field becomes LEGACY_REQUIRED",
    edition("bool a = 1 [features.field_presence = LEGACY_REQUIRED];"),
    edition("bool a = 1;"),
    false,
  ],
  [
    "a field becomes DELIMITED",
    edition("Line a = 1 [features.message_encoding = DELIMITED];"),
    edition("Line a = 1;"),
    false,
  ],
  [
    "the writer has a file-level DELIMITED option",
    edition("Line a = 1;"),
    edition("Line a = 1;", "option features.message_encoding = DELIMITED;"),
    false,
  ],
])("checks Protobuf compatibility when %s", (_, reader, writer, isCompatible) => {
  const described = (text: string) => bundleProto(text, () => undefined, true);
  expect(protobufIncompatibilities(reader, writer).length === 0).toBe(isCompatible);
  expect(protobufIncompatibilities(described(reader), described(writer))).toEqual(
    protobufIncompatibilities(reader, writer),
  );
});

test("compares a file whose fields, options and services use unavailable imports", () => {
  const source = (type: string) => `syntax = "proto3"; package shop;
    import "common.proto"; import "google/protobuf/descriptor.proto";
    extend google.protobuf.FieldOptions { common.Rule rule = 5000; }
    service Orders { rpc Get(common.Id) returns (Order); }
    message Order { message Line { map<string, ${type}> prices = 1; } repeated Line lines = 1; }`;
  expect(protobufIncompatibilities(source("common.Money"), source("common.Money"))).toEqual([]);
  expect(protobufIncompatibilities(source("common.Id"), source("common.Money"))).toEqual([
    "Order.Line, field 1: written as map from string to Money, read as map from string to Id (prices)",
  ]);
});

test("an enum's features are compared, but not registered", () => {
  const source = (values: string) => `edition = "2023"; message Order { State state = 1; } enum State { ${values} }`;
  const closed = source("option features.enum_type = CLOSED; NEW = 0;");
  const writer = source("NEW = 0; PAID = 1;");
  expect(protobufIncompatibilities(source("NEW = 0;"), writer)).toEqual([]);
  expect(protobufIncompatibilities(closed, writer)).toHaveLength(1);
  expect(bundleProto(closed, () => undefined)).toBe(bundleProto(source("NEW = 0;"), () => undefined));
});
