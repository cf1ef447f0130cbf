import { expect, test } from "vitest";
import { parsePointer, resolvePointer, toPointerFragment } from "../../../src/lib/json-pointer.ts";

test.each([
  [[], ""],
  [[""], "/"],
  [["a/b", "~1"], "/a~1b/~01"],
  [["#a b", "100%"], "/%23a%20b/100%25"],
])("converts between the names %j and the fragment %j", (names, fragment) => {
  expect(toPointerFragment(names)).toBe(fragment);
  expect(parsePointer(decodeURIComponent(fragment))).toEqual(names);
});

test("resolves a pointer, or returns undefined if a member is missing", () => {
  const document = { a: [null, { b: 1 }] };
  const values = ["", "/a/1/b", "/a/0/b", "/x/y"].map((pointer) => resolvePointer(document, pointer));
  expect(values).toEqual([document, 1, undefined, undefined]);
});
