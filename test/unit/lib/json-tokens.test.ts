import { expect, test } from "vitest";
import { restoreNumbers } from "../../../src/lib/json-tokens.ts";

test.each([
  ["1.50", '"<1.50>"'],
  ["[1, 2.0]", '[1,"<2.0>"]'],
  ['{"a": [-0.10, {"b": 9007199254740993.0}], "c": null}', '{"a":["<-0.10>",{"b":"<9007199254740993.0>"}],"c":null}'],
  ['["1.50", "\\" 1.50", 1.50]', '["1.50","\\" 1.50","<1.50>"]'],
  ['{"a": 1.0, "a": 2}', '{"a":2}'],
  ['{"__proto__": 1.0}', '{"__proto__":"<1.0>"}'],
])("converts the source text of the selected numbers in %s", (json, expected) => {
  const hasFraction = (number: string) => number.includes(".");
  const value = restoreNumbers(JSON.parse(json), json, hasFraction, (number) => `<${number}>`);
  expect(JSON.stringify(value)).toBe(expected);
});
