import { expect, test } from "vitest";
import { formatTable, toSingleLine } from "../../../src/cli/table.ts";

test("sizes columns to their content and trims trailing spaces", () => {
  const text = formatTable(
    ["A", "LONGER", "C"],
    [
      ["one", "x", ""],
      ["2", "yyyyyyyy", "z"],
    ],
  );
  expect(text.split("\n")).toEqual(["A    LONGER    C", "one  x", "2    yyyyyyyy  z"]);
});

test("prints only the headings when there are no rows", () => {
  expect(formatTable(["A", "B"], [])).toBe("A  B");
});

test("replaces newlines and control characters in cells with spaces", () => {
  expect(toSingleLine("a\r\nb\x1b[2Jc\td")).toBe("a b [2Jc d");
  expect(formatTable(["A"], [["a\nb"]]).split("\n")).toHaveLength(2);
});
