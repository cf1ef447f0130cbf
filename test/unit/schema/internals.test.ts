import { expect, test, vi } from "vitest";
import { z } from "zod";
import { avro } from "../../../src/schema/avro/avro.ts";
import { internalsOf } from "../../../src/schema/internals.ts";
import { json } from "../../../src/schema/json/json.ts";

const parts = ["encode", "compare"] as const;
const order = () => json("orders", { schema: z.object({ id: z.string() }) });

test.each(parts)("a wrapper that replaces %s loses only its internals", (replaced) => {
  const wrapper = { ...order(), decode: () => 1, [replaced]: () => {} };
  expect(parts.filter((part) => !internalsOf(wrapper, part))).toEqual([replaced]);
});

test("a wrapper that picks a function keeps its internals", () => {
  const { encode } = order();
  expect(() => internalsOf({ encode }, "encode")?.encodeWithin?.({ id: "o-1" }, 5)).toThrow(/5/);
});

test("another copy of the package reads the internals of a wrapped schema", async () => {
  const base = avro("orders", { schema: { type: "int" }, encoding: "datum" });
  vi.resetModules();
  const copy = await import("../../../src/schema/internals.ts");
  expect(copy.internalsOf).not.toBe(internalsOf);
  const wrapper = { ...order(), decode: () => 1 };
  expect(parts.filter((part) => copy.internalsOf(wrapper, part))).toEqual(parts);
  expect([base, { ...base, decode: () => 1 }].map(copy.replacesOnlyDecode)).toEqual([false, true]);
});
