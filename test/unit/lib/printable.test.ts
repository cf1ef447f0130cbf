import { expect, test } from "vitest";
import { toPrintable } from "../../../src/lib/safe-text.ts";

test.each([
  ["keeps plain text", "Topic '/default/é' is draining 😀", "Topic '/default/é' is draining 😀"],
  ["replaces newlines", "a\r\nb\nc", "a b c"],
  ["replaces terminal control characters", "\u001b[31mred\u009b0m\u0007", " [31mred 0m "],
  ["replaces Unicode line separators and bidirectional controls", "a\u2028b\u202ec\u2066d\u200e", "a b c d "],
])("%s", (_, input, expected) => expect(toPrintable(input)).toBe(expected));

test("truncates long strings and reports the number of omitted characters", () => {
  expect(toPrintable("x".repeat(4_096))).toHaveLength(4_096);
  expect(toPrintable("x".repeat(5_000))).toMatch(/^x{4096}… \(904 more characters\)$/);
  expect(toPrintable("abcdef", 3)).toBe("abc… (3 more characters)");
});
