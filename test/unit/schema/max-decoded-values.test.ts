import { EmptySchema } from "@bufbuild/protobuf/wkt";
import { describe, expect, test } from "vitest";
import { avro } from "../../../src/schema/avro/avro.ts";
import { protobuf } from "../../../src/schema/protobuf/protobuf.ts";
import { anyAvro } from "../../support/avro-writers.ts";

describe("maxDecodedValues", { timeout: 60_000 }, () => {
  test("raises the Protobuf limit, and never lowers it", { tags: "slow" }, () => {
    const read = (fields: number, maxDecodedValues?: number) =>
      protobuf("s", EmptySchema, { maxDecodedValues }).decode?.(Buffer.alloc(2 * fields, Buffer.of(8, 0))).$unknown
        ?.length;
    // An unknown field counts as 16.
    expect(read(712_500, 1)).toBe(712_500);
    expect(() => read(712_501)).toThrow(/limit of 11400000 .*"maxDecodedValues"/);
    expect(read(712_501, 11_400_016)).toBe(712_501);
  });

  test.each(["datum", "container", "json", "plain-json"] as const)(
    "raises the Avro limit for %s",
    { tags: "sampled" },
    (encoding) => {
      const rows = (fields: object[]) => ({ type: "array", items: { type: "record", name: "Row", fields } });
      const writer = anyAvro("s", { schema: rows([]), encoding });
      const schema = rows(
        Array.from({ length: 400 }, (_, i) => ({ name: `f${i}`, type: { type: "array", items: "int" }, default: [] })),
      );
      const read = (length: number, maxDecodedValues?: number) => {
        const { decode, decodeWith } = anyAvro<unknown[]>("s", { schema, encoding, maxDecodedValues });
        const decoded = (decodeWith?.(writer.definition as string) ?? decode)?.(writer.encode(Array(length).fill({})));
        return (decoded as unknown[]).length;
      };
      expect(read(10, 1)).toBe(10);
      expect(() => read(700)).toThrow('"maxDecodedValues"');
      expect(read(700, 10_000_000)).toBe(700);
    },
  );

  test.each([-1, 1.5, Number.NaN, "5"] as number[])("rejects %o", (maxDecodedValues) => {
    expect(() => protobuf("s", EmptySchema, { maxDecodedValues })).toThrow("must be an integer");
    expect(() => avro("s", { schema: '"int"', encoding: "datum", maxDecodedValues })).toThrow("must be an integer");
  });
});
