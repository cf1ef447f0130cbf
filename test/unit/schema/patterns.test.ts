import { expect, test } from "vitest";
import { toJsPattern } from "../../../src/schema/json/patterns.ts";

const matches = (pattern: string, text: string) => new RegExp(toJsPattern(pattern), "u").test(text);

// The results observed from a real broker.
// biome-ignore format: a table
const patternCases: [pattern: string, good: string[], bad: string[]][] = [
  ["^a.b$", ["a\rb", "a\u2028b", "a😀b"], ["a\nb"]],
  ["^[.]\\.$", [".."], ["a.", ".a"]],
  ["\\Aabc\\z", ["abc"], ["abc\n", "xabc"]],
  ["^\\_\\-[\\w\\-\\@]$", ["_-@"], ["--@"]],
  ["^\\\\-$", ["\\-"], ["-"]],
  ["^[[:alpha:]]+$", ["ab"], ["é", "a1", ":", "[a]"]],
  ["^[^[:space:][:punct:]]+$", ["ab"], ["a b", "a!"]],
  ["^}]{2}$", ["}]]"], ["}]"]],
  ["^[]a]$", ["]", "a"], ["[]a]"]],
  ["^\\pL\\p{L}.$", ["éa-"], ["1a-"]],
  ["^\\x{e9}\\u{e9}\\u00e9.$", ["éééa"], ["eeea"]],
  ["^(?P<y>a)b$", ["ab"], ["a"]],
  ["(?u)^a$", ["a"], ["A"]],
];

test.each(patternCases)("evaluates the pattern %s in the same way as the broker", (pattern, good, bad) => {
  expect([good.map((text) => matches(pattern, text)), bad.map((text) => matches(pattern, text))]).toEqual([
    good.map(() => true),
    bad.map(() => false),
  ]);
});

test("supports inline regular expression flags if the runtime supports pattern modifiers", () => {
  const flagged = "(?i:a)";
  const isSupported = (() => {
    try {
      return new RegExp(flagged).test("A");
    } catch {
      return false;
    }
  })();
  const evaluate = () => [
    matches("(?i)^abc$", "ABC"),
    matches("(?i)^abc$", "abd"),
    matches("(?s)a.b", "a\nb"),
    matches("(?m)^b$", "a\nb"),
  ];
  if (isSupported) {
    expect(evaluate()).toEqual([true, false, true, true]);
  } else {
    expect(evaluate).toThrow(TypeError);
  }
});

test.each(["(", "[", "a++", "^[a[bc]]$", "[a-z&&[^b]]"])("throws a TypeError for the pattern %s", (pattern) => {
  expect(() => toJsPattern(pattern)).toThrow(/"schema" has a pattern that JavaScript does not support/);
});
