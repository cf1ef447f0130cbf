import { expect, test } from "vitest";
import { createKeyMatcher } from "../../../src/wire/key-filters.ts";

test.each([
  ["**", "", true],
  ["*-eu", "a-e-eu", true],
  ["*-eu", "a-eu-", false],
  ["a*?", "a", false],
  ["a.", "ab", false],
  ["??", "é", true],
])("the filter %j with the key %j gives %s", (filter, key, expected) => {
  expect(createKeyMatcher([filter])(key)).toBe(expected);
});

test.each([
  ["a*", "a*b", false],
  ["*.com", "*.example.com", false],
  ["a*", "ab*", true],
  ["*", "*.example.com", true],
])("the filter %j matches the key %j, and on a broker gives %s", (filter, key, onBroker) => {
  expect(createKeyMatcher([filter])(key)).toBe(true);
  expect(createKeyMatcher([filter], { emulatesBroker: true })(key)).toBe(onBroker);
});

test("a filter with several wildcards rejects a long key quickly", { timeout: 2_000 }, () => {
  expect(createKeyMatcher(["*-*-*-eu"])("a-".repeat(1_500))).toBe(false);
});
