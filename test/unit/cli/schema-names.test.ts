import { expect, test } from "vitest";
import { parseSchemaType, resolveLineKind } from "../../../src/cli/schema-names.ts";
import { UsageError } from "../../../src/cli/usage.ts";
import { schemaTypes } from "../../../src/schema/schema.ts";

test.each<[string, string, string]>([
  ["json", "json_schema", "json"],
  ["json_schema", "json_schema", "json"],
  ["text", "string", "text"],
  ["string", "string", "text"],
  ["int64", "number", "int64"],
])("maps %s to the registry type %s and the input line type %s", (name, type, kind) => {
  expect([parseSchemaType("type", name), resolveLineKind(name)]).toEqual([type, kind]);
});

test("accepts every registry type name", () => {
  expect(schemaTypes.map((type) => parseSchemaType("type", type))).toEqual(schemaTypes);
});

test("rejects an unknown schema registry type", () => {
  expect(() => parseSchemaType("type", "xml")).toThrow(UsageError);
  expect(parseSchemaType("type", undefined)).toBeUndefined();
  expect(resolveLineKind("toString")).toBe("toString");
});
