import { runInNewContext } from "node:vm";
import { expect, test } from "vitest";
import { z } from "zod";
import { json } from "../../../src/entries/main.ts";
import { capturePayload } from "../../../src/producer/capture-payload.ts";

const unprepared = { subject: undefined, async prepare() {}, encode: () => new Uint8Array() };

class Day extends Date {
  override toJSON() {
    return "Thursday";
  }
}

class Sum extends Array<number> {
  readonly #operator = "+";
  toJSON() {
    return this.join(this.#operator);
  }
}

test.each([
  ["a toJSON that is not enumerable", Object.defineProperty({ secret: 1 }, "toJSON", { value: () => "hidden" })],
  ["a subclass of Date", new Day(0)],
  ["a subclass of Array", Sum.of(1, 2)],
  ["null", null],
])("a copy serializes like its original with %s", (_, value) => {
  const { payload } = capturePayload(unprepared, { value }, false, 1_000_000);
  expect(JSON.stringify(payload)).toBe(JSON.stringify({ value }));
});

test.each([class extends Date {}, Day])("copies a subclass of Date (%#)", (Subclass) => {
  const date = new Subclass(0);
  const { payload } = capturePayload(unprepared, date, false, 1_000_000);
  date.setTime(1);
  expect(payload.getTime()).toBe(0);
});

test("counts the text of a payload towards the queue limit", () => {
  const { size } = capturePayload(unprepared, { note: "x".repeat(1_000) }, false, 1_000_000);
  expect(size).toBeGreaterThanOrEqual(1_000);
});

test("copies an array of another realm", () => {
  const list = runInNewContext("[1]");
  const { payload } = capturePayload(unprepared, list, false, 1_000_000);
  list.push(2);
  expect(payload).toEqual([1]);
});

test.each([z.number(), z.unknown()])("a Standard Schema encodes a first message like later ones (%#)", (price) => {
  const schema = json("prices", { schema: z.object({ price }) });
  const payload = { price: { toJSON: () => (JSON as JSON & { rawJSON(text: string): object }).rawJSON("1.50") } };
  const bytes = schema.encode(capturePayload(schema, payload, false, 1_000_000).payload);
  expect(new TextDecoder().decode(bytes)).toBe('{"price":1.50}');
});

test.for([Float32Array.of(1, 2, 3, 4), BigInt64Array.of(1n, 2n, 3n, 4n)])(
  "captures only the elements of a view of %o",
  (all) => {
    const expected = all.slice(1, 3);
    const { payload } = capturePayload(unprepared, all.subarray(1, 3), false, 1_000_000);
    all.reverse();
    expect(payload).toEqual(expected);
    expect(payload.buffer.byteLength).toBe(expected.byteLength);
  },
);
