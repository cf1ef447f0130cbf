import { describe, expect, test } from "vitest";
import { isSameDefinition, unwrapDefinition } from "../../../src/schema/definitions.ts";

const unwrap = (value: unknown) =>
  unwrapDefinition(new TextEncoder().encode(typeof value === "string" ? value : JSON.stringify(value)));

describe("unwrapDefinition", () => {
  test.each([
    ['"Bytes"', ""],
    ['"String"', ""],
    ['"Number"', ""],
    ['{"JsonSchema":{"raw_schema":"{\\"type\\":\\"object\\"}","fingerprint":"sha256:1"}}', '{"type":"object"}'],
    ['{"Avro":{"fingerprint":"sha256:1","raw_schema":"\\"string\\""}}', '"string"'],
    [
      '{"Protobuf":{"raw_proto":"message A {}","message_name":"DefaultMessage","fingerprint":"sha256:1"}}',
      "message A {}",
    ],
  ])("unwraps %s", (input, expected) => expect(unwrap(input)).toBe(expected));

  test.each([
    "",
    '{"type":"object"}',
    '{"JsonSchema":{"type":"object"}}',
    '{"Avro":{"raw_schema":5}}',
    '{"Avro":{"raw_schema":"x"},"more":1}',
    '{"Avro":null}',
    "message A {}",
    '"Text"',
    "[]",
    "null",
  ])("returns %s unchanged", (input) => expect(unwrap(input)).toBe(input));
});

describe("isSameDefinition", () => {
  test("falls back to string comparison for definitions that are nested too deeply", () => {
    const deep = "[".repeat(200_000) + "]".repeat(200_000);
    expect(isSameDefinition(deep, "{}")).toBe(false);
    expect(isSameDefinition(deep, deep)).toBe(true);
  });

  test("ignores whitespace and property order in JSON", () => {
    expect(isSameDefinition('{"a":1,"b":{"c":[1,2],"d":null}}', '{ "b": {"d": null, "c": [1, 2]}, "a": 1 }')).toBe(
      true,
    );
    expect(isSameDefinition('{"a":[1,2]}', '{"a":[2,1]}')).toBe(false);
    expect(isSameDefinition('{"a":1}', '{"a":1,"b":1}')).toBe(false);
    expect(isSameDefinition('{"__proto__":1}', "{}")).toBe(false);
  });

  test("compares non-JSON definitions exactly", () => {
    expect(isSameDefinition("message A {}", "message A {}")).toBe(true);
    expect(isSameDefinition("message A {}", "message  A {}")).toBe(false);
  });
});
