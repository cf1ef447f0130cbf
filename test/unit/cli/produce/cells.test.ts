import { describe, expect, test } from "vitest";
import { createAvroJsonEncoder } from "../../../../src/cli/produce/avro-lines.ts";
import type { Table } from "../../../../src/cli/produce/columns.ts";
import { splitMessages } from "../../../../src/cli/produce/messages.ts";
import { createRecordConverter } from "../../../../src/cli/produce/record-objects.ts";

/** The records of a CSV file with a header. */
async function read(text: string, fromLine = 1): Promise<{ records: Uint8Array[]; table: Table }> {
  async function* chunks() {
    yield Buffer.from(text);
  }
  const table: Table = { hasHeader: true, wantsNames: true };
  const readOptions = {
    format: "csv",
    header: true,
    skipLines: 0,
    fromLine,
    isData: true,
    table,
    maxBytes: 1e6,
    log() {},
  };
  const input = { name: "a.csv", chunks: chunks(), size: undefined };
  const records: Uint8Array[] = [];
  for await (const group of splitMessages(input, readOptions as never, { skipped: 0, sent: 0 })) {
    records.push(...group.map(({ data }) => Uint8Array.from(data)));
  }
  return { records, table };
}

/** Converts each cell of a column of the given type to JSON, or to its error message. */
async function convert(type: string, cells: readonly string[], fromLine?: number, separator = ";"): Promise<string[]> {
  const { records, table } = await read(
    ["n", ...cells].map((cell, row) => `${cell}${separator}${row ? "" : "x"}`).join("\n"),
    fromLine,
  );
  const objectOf = createRecordConverter(table, { fieldNames: [], typesOf: (name) => [name === "n" ? type : "null"] });
  return records.map((record) => {
    try {
      return Buffer.from(objectOf({ data: record }))
        .toString()
        .slice('{"n":'.length, -',"x":null}'.length);
    } catch (error) {
      return (error as Error).message;
    }
  });
}

const error = (problem: string) => expect.stringMatching(new RegExp(`^column "n": .*${problem}`));

describe("numbers", () => {
  test.each<[string[], unknown[]]>([
    [
      ["12.5", "-.5", "+007", "1e3", "−2"],
      ["12.5", "-0.5", "7", "1e3", "-2"],
    ],
    [
      ["1,250.00", "1,250", "1.250", "1,250,000"],
      ["1250.00", "1250", "1.250", "1250000"],
    ],
    [
      ["12,5", "1.250", "1,250", "1.250,75", "1 250,5"],
      ["12.5", "1250", "1.250", "1250.75", "1250.5"],
    ],
    [
      ["1'250.50", "1\u202f250"],
      ["1250.50", "1250"],
    ],
    [
      ["0,125", "1,5E+03"],
      ["0.125", "1.5e+03"],
    ],
    [
      ["1.250", "1,250", "12,5"],
      [error("the point may be a decimal"), error("the comma may be a decimal"), "12.5"],
    ],
    [["1,250"], [error("decimal or a thousands separator")]],
    [
      ["12,5", "12.5"],
      ["12.5", error("has a decimal point, but earlier numbers have a decimal comma")],
    ],
    [
      ["12.5", "12,5"],
      ["12.5", error("has a decimal comma, but earlier numbers have a decimal point")],
    ],
  ])("parses the cells %j using one decimal separator for the whole column", async (cells, expected) => {
    expect(await convert("number", cells)).toEqual(expected);
  });

  test("rejects a decimal comma after it has read an ambiguous point in a file without semicolons", async () => {
    expect(await convert("number", ["1.250", "12,5"], 1, "\t")).toEqual([
      "1.250",
      error("such as 1.250 were read with a decimal point"),
    ]);
  });

  test("detects the decimal separator from lines skipped with --from-line", async () => {
    expect(await convert("number", ["12,5", "1.250"], 3)).toEqual(["1250"]);
  });

  test.each(["N/A", "NULL", "-", "$5", "5%", "(5)", "5-", "0x10", "1,25,000", "#VALUE!"])(
    "rejects %s as a number",
    async (cell) => {
      for (const type of ["number", "integer", "decimal"]) {
        expect(await convert(type, [cell])).toEqual([error("expected an? \\w+ such as 1250")]);
      }
    },
  );

  test.each(["1.23457E+11", "1.2345678901234568e+18", "1,23457E+18"])(
    "rejects the rounded value %s as an integer or decimal",
    async (cell) => {
      expect(await convert("integer", [cell])).toEqual([error("was rounded")]);
      expect(await convert("decimal", [cell])).toEqual([error("was rounded")]);
      expect(Number(await convert("number", [cell]))).toBe(Number(cell.replace(",", ".")));
    },
  );
});

test.each<[string, string, unknown]>([
  ["timestamp-millis", "2026-07-01 10:00:00+02", '"2026-07-01T10:00:00+02:00"'],
  ["timestamp-micros", "2026-07-01 10:00:00.123456 UTC", '"2026-07-01T10:00:00.123456Z"'],
  ["timestamp", "2026-07-01 10:00 -0530", '"2026-07-01T10:00:00-05:30"'],
  ["timestamp-millis", "1782900000000", "1782900000000"],
  ["timestamp", "2026-07-01T10:30.5Z", error("a fraction, but no seconds")],
  ["timestamp", "2026-07-01T10:30.0Z", '"2026-07-01T10:30:00.0Z"'],
  ["local-timestamp-millis", "2026-07-01 10:00:00", '"2026-07-01T10:00:00"'],
  ["date", "2026-07-01 00:00:00", '"2026-07-01"'],
  ["timestamp-millis", "2026-07-01 10:00:00", error("missing time zone; expected ISO 8601")],
  ["local-timestamp-millis", "2026-07-01T10:00:00Z", error("time zone would be lost")],
  ["timestamp-millis", "1782900000", error("wrong unit")],
  ["timestamp-micros", "1782900000000", error("wrong unit")],
  ["timestamp-millis", "1782900000000000", error("wrong unit")],
  ["timestamp-millis", "46204", error("wrong unit")],
  ["timestamp", "2026-02-30T10:00:00Z", error("date does not exist")],
  ["date", "46204", error("a plain number is ambiguous")],
  ["date", "01/07/2026", error("day and month is ambiguous")],
  ["date", "2026-07-01 10:00:00", error("time of day would be lost")],
  ...[
    ...["2026/7/25", "2026.07.25", "2026. 7. 25.", "2026-7-25", "2026-Jul-25", "2026年7月25日"],
    ...["25 Jul 2026", "25-JUL-2026", "25JUL2026", "25. July 2026", "25th July, 2026", "25/Jul/2026"],
    ...["Jul 25, 2026", "July 25 2026", "Jul. 25th, 2026", "Saturday, July 25, 2026", "Sat 25 Jul 2026"],
    ...["25.07.2026", "25/7/2026", "25-07-2026", "25. 7. 2026", "7/25/2026", "7/25/2026 0:00", "7/25/2026 12:00:00 AM"],
  ].map((cell): [string, string, unknown] => ["date", cell, '"2026-07-25"']),
  ["date", "4 Sept 2026", '"2026-09-04"'],
  ["date", "3/3/2026", '"2026-03-03"'],
  ["local-timestamp", "2026-07-25 9:05:00", '"2026-07-25T09:05:00"'],
  ["local-timestamp", "7/25/2026 12:30 PM", '"2026-07-25T12:30:00"'],
  ["local-timestamp", "Jul 25, 2026 9:05:07.250\u202fpm", '"2026-07-25T21:05:07.250"'],
  ["timestamp-millis", "25.07.2026 9:05 +02:00", '"2026-07-25T09:05:00+02:00"'],
  ["timestamp", "Sat, 25 Jul 2026 09:05:00 GMT", '"2026-07-25T09:05:00Z"'],
  ["timestamp", "25.07.2026 09:05", error("missing time zone")],
  ["local-timestamp", "7/25/2026 13:00 PM", error("invalid date or time")],
  ["local-timestamp", "7/25/2026 25:00", error("time of day or the time zone does not exist")],
  ["date", "7/25/2026 9:05", error("time of day would be lost")],
  ["date", "31.02.2026", error("date does not exist")],
  ["date", "13/13/2026", error("date does not exist")],
  ["date", "4 Okt 2026", error("unknown month name")],
  ["date", "25/7/26", error("two-digit year")],
  ["date", "25-Jul-26", error("two-digit year")],
  ["date", "Jul 25, 26", error("two-digit year")],
  ["date", "46204,5", error("serial number")],
  ["local-timestamp-millis", "46204", error("serial number")],
])("validates and converts a %s cell that contains %s", async (type, cell, expected) => {
  expect(await convert(type, [cell])).toEqual([expected]);
});

describe("an Avro decimal in JSON", () => {
  const schema = JSON.stringify({ type: "bytes", logicalType: "decimal", precision: 20, scale: 2 });
  const { schema: codec, fromJson } = createAvroJsonEncoder("s", { schema });
  const sent = (text: string, origin: "any" | "dump" = "any") => codec.decode?.(codec.encode(fromJson(text, origin)));

  test.each([
    ["123456789012345678.91", "123456789012345678.91"],
    ['"12.3"', "12.30"],
  ])("encodes %s without losing precision", (text, expected) => {
    expect(sent(text)).toBe(expected);
  });

  test.each(["N/A", "NULL", "$5", "12,5", "12.345", "1,250.00", "", "more than twenty digits"])(
    "rejects %j",
    (text) => {
      expect(() => sent(JSON.stringify(text))).toThrow("at most 2 decimal places");
    },
  );

  test("reads a decimal string as raw bytes if the input comes from consume --json", () => {
    expect(sent('"$5"', "dump")).toBe("92.69");
  });
});

test.each([
  ["id;name;text", '1;Ada;"Hello,\nit is late.\nRegards,\nAda"'],
  ["id,level,trace", '1,error,"IOException\n\tat a\n\tat b"'],
  ["id,user,query", '1,ada,"begin;\nselect ""a"";\ncommit;"'],
  ["id|note", '1|"a, b\nc, d\ne, f"'],
  ["id;note", `1;"${"a,b\n".repeat(50)}"`],
])("ignores quoted text when detecting the separator of a file with the header %s", async (header, record) => {
  const { records } = await read([header, ...Array(10).fill(record)].join("\r\n"));
  expect(records.map((record) => Buffer.from(record).toString())).toEqual(Array(10).fill(record));
});
