import { expect, test } from "vitest";
import { similar } from "../../../src/cli/suggestions.ts";

const commands = ["produce", "consume", "bench", "schema", "broker", "quickstart", "topics"];

test.each([
  ["prodcue", "produce"],
  ["Produce", "produce"],
  ["consumer", "consume"],
  ["topic", "topics"],
  ["quick", "quickstart"],
  ["brokr", "broker"],
  ["cosnume", "consume"],
])("corrects %s to %s", (typed, meant) => {
  expect(similar(typed, commands)).toBe(meant);
});

test.each(["x", "", "list", "constructor"])("suggests nothing for %j", (typed) => {
  expect(similar(typed, commands)).toBeUndefined();
});

test("suggests nothing for an ambiguous prefix", () => {
  expect(similar("tls", ["tls-ca", "tls-cert"])).toBeUndefined();
});
