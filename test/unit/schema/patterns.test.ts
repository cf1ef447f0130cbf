import { expect, test } from "vitest";
import { readable } from "../../../src/schema/json/patterns.ts";

const fits = (pattern: string, text: string) => new RegExp(readable(pattern), "u").test(text);

// The results observed from Danube 0.15.1.
// biome-ignore format: a table
const judged: [pattern: string, good: string[], bad: string[]][] = [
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

test.each(judged)("evaluates the pattern %s in the same way as the broker", (pattern, good, bad) => {
  expect([good.map((text) => fits(pattern, text)), bad.map((text) => fits(pattern, text))]).toEqual([
    good.map(() => true),
    bad.map(() => false),
  ]);
});

test("supports inline regular expression flags if the runtime supports pattern modifiers", () => {
  const flagged = "(?i:a)";
  const isThere = (() => {
    try {
      return new RegExp(flagged).test("A");
    } catch {
      return false;
    }
  })();
  const judge = () => [
    fits("(?i)^abc$", "ABC"),
    fits("(?i)^abc$", "abd"),
    fits("(?s)a.b", "a\nb"),
    fits("(?m)^b$", "a\nb"),
  ];
  if (isThere) {
    expect(judge()).toEqual([true, false, true, true]);
  } else {
    expect(judge).toThrow(TypeError);
  }
});

test.each(["(", "[", "a++", "^[a[bc]]$", "[a-z&&[^b]]"])("throws a TypeError for the pattern %s", (pattern) => {
  expect(() => readable(pattern)).toThrow(/"schema" has a pattern that JavaScript does not support/);
});
