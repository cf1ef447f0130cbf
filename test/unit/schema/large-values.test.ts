import { describe, expect, test } from "vitest";
import { z } from "zod";
import { json } from "../../../src/schema/json/json.ts";

async function encode(definition: object, value: unknown): Promise<unknown> {
  const schema = json("large", { schema: definition, validate: true });
  await schema.prepare?.();
  return schema.decode?.(schema.encode(value));
}

const length = 30_000;
const numbers = Array.from({ length }, (_, i) => i);
const record = (valueAt: (i: number) => unknown) => Object.fromEntries(numbers.map((i) => [`k${i}`, valueAt(i)]));

describe("a sample of a large value", () => {
  test.for([
    ["a minimum length", z.array(z.number()).min(length), numbers],
    ["a union", z.union([z.array(z.string()), z.array(z.number()).length(length)]), numbers],
    ["dates", z.array(z.date()), numbers.map((i) => new Date(i))],
    ["a late required key", z.object({ k20000: z.number() }).loose(), record((i) => i)],
    [
      "references between members",
      z.array(z.number()).superRefine((items, context) => {
        const known = new Set(items);
        for (const [i, item] of items.entries()) {
          if (!known.has(length - 1 - item)) {
            context.addIssue({ code: "custom", path: [i] });
          }
        }
      }),
      numbers,
    ],
    ["minItems and contains", { minItems: length, contains: { const: 20_000 } }, numbers],
    ["required and minProperties", { required: ["k20000"], minProperties: length }, record((i) => i)],
    ["anyOf", { anyOf: [{ items: { type: "string" } }, { minItems: length }] }, numbers],
  ] as const)("does not reject a valid value with %s", async ([, definition, value]) => {
    expect(await encode(definition, value)).toEqual(value);
  });

  const valueAt = (i: number) => (i < 12_345 ? "valid" : i);
  test.for([
    [z.array(z.string()), numbers.map(valueAt), "#/12345: "],
    [z.record(z.string(), z.string()), record(valueAt), "#/k12345: "],
    [{ items: { type: "string" } }, numbers.map(valueAt), "#/12345: "],
    [{ additionalProperties: { type: "string" } }, record(valueAt), "#/k12345: "],
    [z.array(z.number().max(length - 2)), numbers, `#/${length - 1}: `],
  ] as const)("names the first invalid member (%#)", async ([definition, value, location]) => {
    await expect(encode(definition, value)).rejects.toThrow(`schema large: ${location}`);
  });
});

describe("the definition of an IPv6 address", () => {
  test.for([
    [z.ipv6(), "::ffff:10.0.0.7"],
    [z.string().ipv6().max(45), "::ffff:10.0.0.7"],
    [z.cidrv6(), "::ffff:10.0.0.0/120"],
  ] as const)("accepts what Zod accepts (%#)", async ([schema, value]) => {
    expect(await encode(JSON.parse(json("ip", { schema }).definition as string), schema.parse(value))).toBe(value);
  });

  test("is equivalent to one with Zod's pattern", () => {
    const schema = json("ip", { schema: z.object({ ip: z.ipv6(), port: z.coerce.number() }) });
    const registered = JSON.parse(schema.definition as string);
    registered.properties.ip.pattern = z.toJSONSchema(z.ipv6()).pattern;
    expect(schema.isSame?.(JSON.stringify(registered))).toBe(true);
  });
});
