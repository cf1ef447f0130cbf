import { describe, expect, test, vi } from "vitest";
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

function requireDate({ value, issues }: z.core.ParsePayload): void {
  if (!(value instanceof Date)) {
    issues.push({ code: "custom", input: value });
  }
}

describe("a large value", () => {
  test.for([
    ["a minimum length", z.array(z.number()).min(length), numbers],
    ["a union", z.union([z.array(z.string()), z.array(z.number()).length(length)]), numbers],
    ["dates", z.array(z.date()), numbers.map((i) => new Date(i))],
    ["bigints", z.array(z.bigint()), numbers.map(BigInt)],
    [
      "a date that only another union branch declares",
      z.union([
        z.object({ kind: z.literal("a"), at: z.date() }),
        // Of a branch that fails only a `refine`, Zod 4.7 reports the issues instead of those of the whole union.
        z.object({ at: z.any().check(requireDate), numbers: z.array(z.number()) }),
      ]),
      { at: new Date(0), numbers },
    ],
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
  ] as const)("is accepted with %s", { tags: "sampled" }, async ([, definition, value]) => {
    expect(await encode(definition, value)).toEqual(value);
  });

  const valueAt = (i: number) => (i < 12_345 ? "valid" : i);
  test.for([
    [z.array(z.string()), numbers.map(valueAt), "#/12345: "],
    [z.record(z.string(), z.string()), record(valueAt), "#/k12345: "],
    [{ items: { type: "string" } }, numbers.map(valueAt), "#/12345: "],
    [{ additionalProperties: { type: "string" } }, record(valueAt), "#/k12345: "],
    [z.array(z.number().max(length - 2)), numbers, `#/${length - 1}: `],
  ] as const)("is rejected with its first invalid member (%#)", async ([definition, value, location]) => {
    await expect(encode(definition, value)).rejects.toThrow(`schema large: ${location}`);
  });
});

describe("Zod's validation of a large value", () => {
  const bytesOf = (value: unknown) => Buffer.from(JSON.stringify(value));

  test("visits each item once, and stops at the first wrong type", () => {
    let visits = 0;
    const item = z.number().refine(() => ++visits);
    const { decode } = json("large", { schema: z.array(item) });
    decode?.(bytesOf(numbers));
    expect(visits).toBe(length);
    expect(() => decode?.(bytesOf(["1", ...numbers]))).toThrow("#/0: ");
    expect(visits).toBe(length);
  });

  test("does not stop early once the schema is known to have dates", () => {
    const visit = vi.fn(() => true);
    const { decode } = json("large", { schema: z.object({ numbers: z.any().refine(visit), at: z.date() }) });
    const message = bytesOf({ numbers, at: new Date(0) });
    decode?.(message);
    visit.mockClear();
    decode?.(message);
    expect(visit).toHaveBeenCalledTimes(2);
  });

  test("passes every issue to a catch callback", () => {
    const schema = z.array(z.number()).catch(({ issues }) => [issues.length]);
    const { decode } = json("large", { schema, jsonSchema: { type: "array" } });
    expect(decode?.(bytesOf([null, null, ...numbers]))).toEqual([2]);
  });

  test("revives a date that a transform depends on", () => {
    const withTime = (value: { at: unknown }) => ({ ...value, ms: value.at instanceof Date ? +value.at : undefined });
    const schema = z.preprocess(withTime, z.object({ ms: z.number(), at: z.date() }));
    const { decode } = json("large", { schema, jsonSchema: { type: "object" } });
    expect(decode?.(bytesOf({ at: new Date(5), numbers }))).toEqual({ ms: 5, at: new Date(5) });
  });

  test("works with a version that ignores abortEarly", async () => {
    const schema = z.array(z.date().or(z.number()));
    Object.defineProperty(schema, "safeParse", { value: (value: unknown) => z.safeParse(schema, value) });
    expect(await encode(schema, [...numbers, new Date(0)])).toEqual([...numbers, new Date(0)]);
    await expect(encode(schema, [true, true, ...numbers])).rejects.toThrow(/#\/0: .*#\/1: /);
  });

  test("reports a transform that throws", async () => {
    const schema = z.array(z.number().transform((item) => BigInt(item)));
    await expect(encode(schema, [...numbers, 0.5])).rejects.toThrow("a transform or refinement threw RangeError");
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
