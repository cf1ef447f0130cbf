import { expect, test } from "vitest";
import { findSimilar } from "../../../src/cli/suggestions.ts";

const commands = ["produce", "consume", "bench", "schema", "broker", "quickstart", "topics"];

test.each([
  ["prodcue", "produce"],
  ["Produce", "produce"],
  ["consumer", "consume"],
  ["topic", "topics"],
  ["quick", "quickstart"],
  ["brokr", "broker"],
  ["cosnume", "consume"],
])("corrects %s to %s", (typed, suggestion) => {
  expect(findSimilar(typed, commands)).toBe(suggestion);
});

test.each(["x", "", "list", "constructor"])("suggests nothing for %j", (typed) => {
  expect(findSimilar(typed, commands)).toBeUndefined();
});

test("suggests nothing for an ambiguous prefix", () => {
  expect(findSimilar("tls", ["tls-ca", "tls-cert"])).toBeUndefined();
});
