import { buffer } from "node:stream/consumers";
import avsc from "avsc";
import { describe, expect, test } from "vitest";
import { avro } from "../../../src/schema/avro/avro.ts";
import { anyAvro } from "../../support/avro-writers.ts";

test("decodes a deflate-compressed Avro container file", async () => {
  const file = await buffer(new avsc.streams.BlockEncoder("string", { codec: "deflate" }).end("tea ".repeat(99)));
  expect(avro("s", { schema: '"string"', encoding: "container" }).decode?.(file)).toBe("tea ".repeat(99));
});

test("rejects a decimal that exceeds its precision", () => {
  const { encode } = avro("s", {
    schema: { type: "bytes", logicalType: "decimal", precision: 4, scale: 2 },
    encoding: "datum",
  });
  expect(encode("-99.99")).toHaveLength(3);
  for (const value of [100, "100.00", -100n]) {
    expect(() => encode(value)).toThrow("and 4 digits in total");
  }
});

describe("large, ordinary messages", { timeout: 60_000 }, () => {
  const rows = (...fields: object[]) => ({ type: "array", items: { type: "record", name: "Row", fields } });
  const [x, y] = [
    { name: "x", type: "int" },
    { name: "y", type: "int" },
  ];
  const optional = Array.from({ length: 200 }, (_, i) => ({ name: `f${i}`, type: ["null", "string"], default: null }));
  const zeros = (items: number, bytes: number) =>
    Buffer.concat([avsc.Type.forSchema("long").toBuffer(items), Buffer.alloc(bytes + 1)]);

  test.each([
    ["a full message of points", rows(x, y), 2e6, 4e6],
    ["a decompressed image", { type: "array", items: "int" }, 6e6, 6e6],
    ["a column of nulls", { type: "array", items: "null" }, 5e5, 0],
  ])("decodes %s", { tags: "slow" }, (_, schema, items, bytes) => {
    expect(avro<unknown[]>("s", { schema, encoding: "datum" }).decode?.(zeros(items, bytes)).length).toBe(items);
  });

  test.each(["container", "json", "plain-json"] as const)(
    "%s: decodes rows that omit 200 optional fields",
    { tags: "sampled" },
    (encoding) => {
      const data = anyAvro("s", { schema: rows(x), encoding }).encode(Array(8_000).fill({ x: 1 }));
      const decoded = avro<unknown[]>("s", { schema: rows(x, ...optional), encoding }).decode?.(data);
      expect(decoded?.[7_999]).toMatchObject({ x: 1, f199: null });
    },
  );

  test("decodes a container with a schema over 1 MiB only if the reader's schema is large too", () => {
    const large = anyAvro("s", { schema: rows({ ...x, doc: "text ".repeat(300_000) }), encoding: "container" });
    const data = large.encode([{ x: 1 }]);
    expect(large.decode?.(data)).toEqual([{ x: 1 }]);
    expect(() => avro("s", { schema: rows(x), encoding: "container" }).decode?.(data)).toThrow(
      "schema exceeds the limit",
    );
  });
});
