import { expect, test } from "vitest";
import { createDatumConverter } from "../../../../src/cli/produce/avro-datums.ts";
import { type AvroEncoding, avro } from "../../../../src/schema/avro/avro.ts";
import { anyAvro } from "../../../support/avro-writers.ts";

const record = (...fields: object[]) => ({ type: "record", name: "R", fields });
const [a, b] = ["a", "b"].map((name) => ({ name, type: "int", default: 0 })) as [object, object];
const decimal = (scale: number) => ({ type: "bytes", logicalType: "decimal", precision: 12, scale });
const amount = (type: unknown) => record({ name: "total", type });

/** Returns what a consumer of `registered` reads from the converted message. */
function copy(registered: object, value: unknown, encoding: AvroEncoding, written: object = registered): unknown {
  const data = Buffer.from(anyAvro("s", { schema: written, encoding }).encode(value));
  const datum = createDatumConverter("s", JSON.stringify(registered))(data);
  return datum && avro("s", { schema: registered }).decode?.(datum);
}

test.each(["container", "json", "plain-json"] as const)(
  "converts %s of another definition only without loss",
  (encoding) => {
    expect(copy(record(a, b), { a: 1, b: 2 }, encoding, record(b, a))).toEqual({ a: 1, b: 2 });
    expect(copy(record(a, b), { a: 1 }, encoding, record(a))).toEqual({ a: 1, b: 0 });
    expect(copy(record(a), { a: 1, b: 2 }, encoding, record(a, b))).toBeUndefined();
  },
);

test.each(["json", "plain-json"] as const)("converts a decimal in %s only if its form is certain", (encoding) => {
  expect(copy(amount(decimal(2)), { total: "-0.05" }, encoding)).toEqual({ total: "-0.05" });
  expect(copy(amount(["null", "int", decimal(2)]), { total: "12.30" }, encoding)).toEqual({ total: "12.30" });
  // Both are written as "12".
  expect(copy(amount(decimal(0)), { total: encoding === "json" ? "12594" : "12" }, encoding)).toBeUndefined();
});

test("keeps a datum that is also JSON, and converts an object that is also a datum", () => {
  expect(copy(record(a, b), { a: -62, b: -63 }, "datum")).toEqual({ a: -62, b: -63 });
  expect(copy({ type: "int" }, 24, "datum")).toBe(24);
  expect(copy(record({ name: "t", type: "double" }), { t: 21 }, "json")).toEqual({ t: 21 });
});
