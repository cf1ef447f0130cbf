import { buffer } from "node:stream/consumers";
import avsc from "avsc";
import { expect, test } from "vitest";
import { avro } from "../../../src/schema/avro/avro.ts";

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
