import { expect, test, vi } from "vitest";
import { toPortablePattern } from "../../../src/schema/json/standard/portable-pattern.ts";

test("lists the characters of a class once for each set of flags", () => {
  const match = vi.spyOn(String.prototype, "match");
  const scans = () => match.mock.contexts.filter((text) => String(text).length > 1_000).length;
  const matchesKelvin = (pattern: RegExp) => new RegExp(toPortablePattern(pattern) ?? "", "u").test("\u212a");
  const results = [/[k-l]/i, /^[k-l]+$/i, /[k-l]/iu].map((pattern) => [matchesKelvin(pattern), scans()]);
  match.mockRestore();
  expect(results).toEqual([
    [false, 2],
    [false, 2],
    [true, 4],
  ]);
});
