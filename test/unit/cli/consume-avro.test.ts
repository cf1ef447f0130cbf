import { expect, test } from "vitest";
import { createAvroTextDecoder } from "../../../src/cli/consume/avro-text.ts";
import { createAvroJsonEncoder } from "../../../src/cli/produce/avro-lines.ts";
import { avro } from "../../../src/schema/avro/avro.ts";
import { anyAvro } from "../../support/avro-writers.ts";

const record = (...fields: object[]) => ({ type: "record", name: "R", fields });
const [a, b] = ["a", "b"].map((name) => ({ name, type: "string" })) as [object, object];
const { decode } = createAvroTextDecoder("s", JSON.stringify(record(a, b)));

test.each<[string, object, object]>([
  ["the same definition", record(a, b), { a: "A", b: "B" }],
  ["reordered fields", record(b, a), { a: "A", b: "B" }],
  ["an additional field", record(a, b, { name: "n", type: "int" }), { a: "A", b: "B", n: 1 }],
])("decodes an Avro container file whose embedded schema has %s", (_, schema, value) => {
  const file = anyAvro("s", { schema, encoding: "container" }).encode(value);
  expect(decode?.(file)).toBe('{"a":"A","b":"B"}');
});

test.each(["datum", "json", "plain-json"] as const)(
  "decodes a %s record whose binary form is a JSON string",
  (encoding) => {
    const schema = JSON.stringify(record(a, { name: "n", type: "int" }));
    const value = { a: "aa:bb:cc:dd:ee:ff", n: 17 };
    const data = anyAvro("s", { schema, encoding }).encode(value);
    expect(createAvroTextDecoder("s", schema).decode?.(data)).toBe(JSON.stringify(value));
  },
);

test("rejects an Avro container file with an incompatible schema", () => {
  const file = anyAvro("s", { schema: record(a), encoding: "container" }).encode({ a: "A" });
  expect(() => decode?.(file)).toThrow();
});

test.each(["json", "plain-json"] as const)("prints a renamed decimal of the %s encoding", (encoding) => {
  const type = { type: "bytes", logicalType: "decimal", scale: 2 };
  const data = anyAvro("s", { schema: record({ name: "cost", type }), encoding }).encode({ cost: "12.30" });
  for (const readerType of [type, ["null", type]]) {
    const schema = JSON.stringify(record({ name: "price", aliases: ["cost"], type: readerType }));
    expect(createAvroTextDecoder("s", schema).decode?.(data)).toBe('{"price":"12.30"}');
  }
});

test("prints a decimal as its amount, or on request as its bytes", () => {
  const schema = JSON.stringify(record({ name: "total", type: { type: "bytes", logicalType: "decimal", scale: 2 } }));
  const data = avro("s", { schema, encoding: "datum" }).encode({ total: "125.94" });
  expect(createAvroTextDecoder("s", schema).decode?.(data)).toBe('{"total":"125.94"}');
  expect(createAvroTextDecoder("s", schema, { decimals: "bytes" }).decode?.(data)).toBe('{"total":"12"}');
});

test.each([
  ["string", "any"],
  ["string", "dump"],
  ["bytes", "avro"],
  ["bytes", "dump"],
] as const)("round-trips Avro decimals whose bytes are ASCII digits, as %s of the origin %s", (decimals, origin) => {
  const total = { type: "bytes", logicalType: "decimal", precision: 12, scale: 2 };
  const schema = JSON.stringify(
    record(
      { name: "total", type: total },
      { name: "plain", type: "bytes" },
      { name: "maybe", type: ["null", total] },
      { name: "list", type: { type: "array", items: ["string", { type: "fixed", name: "F", size: 1 }, total] } },
    ),
  );
  const { schema: datum, fromJson } = createAvroJsonEncoder("s", { schema });
  const text = createAvroTextDecoder("s", schema, { decimals }, origin === "dump");
  for (const cents of [53n, -53n, 12_594n, 0x2d35n, 0x3565n, 4n, 0n]) {
    const value = `${cents / 100n}` === "0" && cents < 0n ? "-0.53" : String(Number(cents) / 100);
    const sent = { total: value, plain: Buffer.from("12"), maybe: value, list: [{ bytes: value }, { string: "5" }] };
    const printed = text.decode?.(datum.encode(sent)) as string;
    const copied = text.decode?.(datum.encode(fromJson(printed, origin)));
    expect([cents, copied]).toEqual([cents, printed]);
    const [read, roundTripped] = [sent, fromJson(printed, origin)].map((value) => datum.decode?.(datum.encode(value)));
    expect(roundTripped).toEqual(read);
  }
});
