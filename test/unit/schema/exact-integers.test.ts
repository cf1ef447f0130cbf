import { type } from "arktype";
import * as v from "valibot";
import { expect, test } from "vitest";
import { z } from "zod";
import { json } from "../../../src/schema/json/json.ts";

const id = 1234567890123456789n;
const rounded = Number(id);
const read = (schema: object | undefined, text: string) =>
  json("users", { schema }).decode?.(new TextEncoder().encode(text));

test.each([
  ["z.coerce.bigint()", z.coerce.bigint(), id],
  ["z.coerce.string()", z.coerce.string(), String(id)],
  ["a bigint that becomes a string", z.coerce.bigint().transform(String), String(id)],
  [
    "a Valibot transform",
    v.pipe(
      v.union([v.string(), v.number()]),
      v.transform((value) => BigInt(value)),
    ),
    id,
  ],
  ["an ArkType morph", type("string | number").pipe((value) => BigInt(value)), id],
])("%s receives the exact digits of a long integer", (_, schema, expected) => {
  expect(read(schema, String(id))).toBe(expected);
});

test.each([2n ** 53n + 1n, -id, 2n ** 64n - 1n, 10n ** 30n + 1n, 1234567890123456800n])("%d is exact", (value) => {
  const schema = z.object({ ids: z.array(z.coerce.bigint()), text: z.coerce.string() });
  expect(read(schema, `{"ids":[1,${value}],"text":${value}}`)).toEqual({ ids: [1n, value], text: String(value) });
});

test("an integer beyond the range of doubles is exact as a string", () => {
  expect(read(z.coerce.string(), "9".repeat(400))).toBe("9".repeat(400));
});

test("a long integer is exact wherever a transform moves it", () => {
  const user = z.object({ user_id: z.coerce.bigint() });
  const move = (to: (id: bigint) => unknown) =>
    read(
      user.transform(({ user_id }) => to(user_id)),
      `{"user_id":${id}}`,
    );
  expect(move((userId) => ({ userId }))).toEqual({ userId: id });
  expect(move((userId) => new Map([[userId, 1]]))).toEqual(new Map([[id, 1]]));
  expect(move((userId) => new Set([userId]))).toEqual(new Set([id]));
});

test("the other members of a message with an exact integer stay doubles", () => {
  const schema = z.looseObject({ id: z.coerce.bigint(), nanos: z.number(), wei: z.number().catch(0) });
  expect(read(schema, `{"id":${id},"nanos":${id},"wei":${id},"other":[${id}]}`)).toEqual({
    id,
    nanos: rounded,
    wei: rounded,
    other: [rounded],
  });
  expect(read(undefined, `[${id}]`)).toEqual([rounded]);
});

test.each([id, BigInt(rounded)])("a stripped member that rounds like %d does no harm", (value) => {
  expect(read(z.object({ id: z.coerce.bigint() }), `{"id":${value},"parent":${id + 1n}}`)).toEqual({ id: value });
});

test("a number stays a number beside a string with the same digits", () => {
  const schema = z.object({ id: z.number(), id_str: z.string() }).transform(Object.values);
  expect(read(schema, `{"id":${rounded},"id_str":"${rounded}"}`)).toEqual([rounded, String(rounded)]);
  const exact = BigInt(rounded);
  expect(read(schema, `{"id":${exact},"id_str":"${exact}"}`)).toEqual([rounded, String(exact)]);
});

test("a long number that becomes other text is read as a double", () => {
  const schema = z.number().transform((nanos) => new Date(nanos / 1e6).toISOString());
  expect(read(schema, "1798761600123456789")).toBe("2027-01-01T00:00:00.123Z");
});

test.each([
  ["accepts only numbers", z.number().transform(BigInt)],
  ["falls back for a string", z.number().transform(BigInt).catch(0n)],
  ["rounds a string too", z.coerce.number().transform(String)],
])("a schema that %s rejects an integer that it would round", (_, schema) => {
  expect(() => read(schema, String(id))).toThrow(/would be rounded.*z\.coerce\.bigint\(\)/);
});

test("a double that a producer has validated is delivered", () => {
  const { encode, decode } = json("sizes", { schema: z.number().transform(BigInt) });
  expect(decode?.(encode(2 ** 60))).toBe(2n ** 60n);
});

test("the exact integer is the one that is validated", () => {
  expect(() => read(z.coerce.bigint().max(id - 1n), String(id))).toThrow("Too big");
});
