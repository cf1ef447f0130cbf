import { describe, expect, test } from "vitest";
import { isSameDefinition } from "../../../src/schema/definitions.ts";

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
