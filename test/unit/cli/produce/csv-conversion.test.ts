import { PassThrough, Readable } from "node:stream";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import type { DateOrder } from "../../../../src/cli/produce/cell-dates.ts";
import type { DecimalConvention } from "../../../../src/cli/produce/cell-numbers.ts";
import { columnTypesOf } from "../../../../src/cli/produce/column-types.ts";
import type { Table } from "../../../../src/cli/produce/columns.ts";
import { withLookahead } from "../../../../src/cli/produce/csv-sample.ts";
import type { ColumnTypes } from "../../../../src/cli/produce/header-columns.ts";
import { jsonSchemaColumnTypes } from "../../../../src/cli/produce/json-schema-columns.ts";
import { splitMessages } from "../../../../src/cli/produce/messages.ts";
import { createRecordConverter } from "../../../../src/cli/produce/record-objects.ts";
import { json } from "../../../../src/entries/main.ts";
import { check } from "../../../support/property.ts";

interface Options {
  decimal?: DecimalConvention | undefined;
  dateOrder?: DateOrder;
  fromLine?: number;
  rows?: unknown[];
}

/** Converts each record to an object, or to its error message. */
async function convert(
  input: string | AsyncIterable<Uint8Array>,
  types: ColumnTypes,
  { decimal, dateOrder, fromLine = 1, rows = [] }: Options = {},
): Promise<{ rows: unknown[]; warnings: string[] }> {
  const warnings: string[] = [];
  const warn = (text: string) => warnings.push(text);
  const table: Table = { hasHeader: true, wantsNames: true, decimal, dateOrder };
  const chunks = typeof input === "string" ? toChunkedStream(input, 1e6) : input;
  const readOptions = {
    format: "csv",
    header: true,
    skipLines: 0,
    fromLine,
    isData: true,
    table,
    maxBytes: 1e6,
    log: warn,
  };
  const groups = splitMessages({ name: "a.csv", chunks, size: undefined }, readOptions as never, {
    skipped: 0,
    sent: 0,
  });
  const objectOf = createRecordConverter(table, types, warn);
  for await (const group of withLookahead(groups, table, types)) {
    for (const line of group) {
      try {
        if (line.problem) {
          throw line.problem;
        }
        rows.push(JSON.parse(Buffer.from(objectOf(line)).toString()));
      } catch (error) {
        rows.push((error as Error).message);
      }
    }
  }
  return { rows, warnings };
}

function toChunkedStream(text: string, size: number): Readable {
  return Readable.from((text.match(new RegExp(`.{1,${size}}`, "gs")) ?? []).map((chunk) => Buffer.from(chunk)));
}

const stock = jsonSchemaColumnTypes(
  JSON.stringify({ properties: { item: { type: "string" }, pieces: { type: "integer" }, price: { type: "number" } } }),
);

test("detects the separator if a read ends inside a quoted header cell", async () => {
  const input = Readable.from(
    ['"a\n', 'b";pieces\r', "\nx;2\n"].map((text) => Buffer.from(text)),
    { highWaterMark: 1 },
  );
  expect((await convert(input, stock)).rows).toEqual([{ "a\nb": "x", pieces: 2 }]);
});

const drafts = [
  ...[4, 6, 7].map((n) => `http://json-schema.org/draft-0${n}/schema#`),
  ...["2019-09", "2020-12"].map((name) => `https://json-schema.org/draft/${name}/schema`),
];
const jsonSchema = ($schema: string | undefined, field: object) =>
  JSON.stringify({ $schema, properties: { v: { $ref: "#/definitions/v" } }, definitions: { v: field } });
const avroTypes = (fields: object) =>
  columnTypesOf({
    type: "avro",
    definition: JSON.stringify({
      type: "record",
      name: "R",
      fields: Object.entries(fields).map(([name, type]) => ({ name, type })),
    }),
  });

describe("numbers", () => {
  const locales = (
    [
      ["en-US", ",", "point"],
      ["de-DE", ";", "comma"],
      ["fr-FR", ";", "comma"],
      ["de-CH", ";", "point"],
    ] as const
  ).map(([name, separator, decimal]) => ({ format: new Intl.NumberFormat(name).format, separator, decimal }));
  const row = fc.record({
    item: fc.constantFrom("1.5", "1,5", "two\nlines"),
    pieces: fc.nat(20_000),
    price: fc.oneof(
      fc.nat(9_000),
      fc.nat(9_000).map((n) => n / 8),
    ),
  });

  test(
    "reads the export of every locale correctly or mentions --decimal, however the input is chunked",
    { tags: "slow" },
    () =>
      check(
        fc.property(
          fc.array(row, { minLength: 1, maxLength: 19 }),
          fc.constantFrom(...locales),
          fc.constantFrom("\n", "\r\n"),
          fc.integer({ min: 5, max: 200 }),
          async (rows, { format, separator, decimal }, newline, chunkSize) => {
            function read(all: typeof rows, options?: Options) {
              const records = all.map(({ item, pieces, price }) =>
                [item, format(pieces), format(price)].map((cell) => `"${cell}"`),
              );
              const text = [["item", "pieces", "price"], ...records]
                .map((cells) => cells.join(separator))
                .join(newline);
              return convert(toChunkedStream(text, chunkSize), stock, options);
            }
            expect(await read(rows, { decimal })).toEqual({ rows, warnings: [] });
            const withEvidence = [...rows, { item: "1.5" as const, pieces: 1, price: 89.9 }];
            expect(await read(withEvidence)).toEqual({ rows: withEvidence, warnings: [] });
            const guessed = await read(rows);
            expect(guessed.warnings).toEqual([]);
            for (const [i, converted] of guessed.rows.entries()) {
              expect(converted).toEqual(typeof converted === "string" ? expect.stringContaining("--decimal") : rows[i]);
            }
          },
        ),
        50,
      ),
  );

  test.each([
    ["item,pieces\na,2.000\nb,3.000", ["pieces", "pieces"]],
    ["item;price\na;2.000\nb;3.000", ["price", "price"]],
    ["price,pieces\n2.000,1\n1,3.000", ["pieces"]],
    ["price,pieces\n2.5,1\n1,3.000", []],
    ["item,price\na,2.000", []],
    ["item;pieces\n2.000;2", []],
    ["item;price\na;2.000E+03", []],
  ])("for the file %j, rejects a number in the columns %j", async (text, columns) => {
    const errors = (await convert(text, stock)).rows.filter((converted) => typeof converted === "string");
    expect(errors).toEqual(columns.map((name) => expect.stringMatching(`"${name}".*--decimal comma`)));
  });

  test("rejects a number that contradicts --decimal", async () => {
    expect((await convert("item;price\na;1,5\nb;1.5", stock, { decimal: "comma" })).rows).toEqual([
      { item: "a", price: 1.5 },
      expect.stringContaining("but --decimal is comma"),
    ]);
  });

  test("keeps the decimal separator when resuming after a conflicting record", async () => {
    const { rows } = await convert("pieces;price\n1;1,5\n1.0;1\n2.000;1", stock, { fromLine: 4 });
    expect(rows).toEqual([{ pieces: 2000, price: 1 }]);
  });

  test("rejects an ambiguous number from an idle pipe", async () => {
    const pipe = new PassThrough();
    const rows: unknown[] = [];
    const result = convert(pipe, stock, { rows });
    pipe.write("item;pieces\na;2.000\n");
    await expect.poll(() => rows, { timeout: 10_000 }).toEqual([expect.stringContaining("--decimal")]);
    pipe.end("b;3\n");
    expect(await result).toMatchObject({ rows: [expect.any(String), { pieces: 3 }], warnings: [] });
  });

  test("sends delayed records before reporting a read error", async () => {
    async function* broken() {
      yield Buffer.from("item,price\na,1.125\n");
      throw new Error("read failed");
    }
    const rows: unknown[] = [];
    await expect(convert(broken(), stock, { rows })).rejects.toThrow("read failed");
    expect(rows).toEqual([{ item: "a", price: 1.125 }]);
  });
});

describe("a record that depends on the lines below it", () => {
  test.each([1, 7, 1_000])("is classified in the same way in reads of %i bytes", async (size) => {
    const read = (text: string) => convert(toChunkedStream(text, size), stock);
    expect((await read("a,b\ns,V\n1,2\n3,4\nx,y\n")).rows[0]).toEqual({ a: "s", b: "V" });
    expect((await read("a\nx\n(1 row)\n\ny\n")).rows).toEqual([{ a: "x" }, { a: "(1 row)" }, { a: "y" }]);
    expect((await read("a\nx\n(1 row)\n\n")).rows).toEqual([{ a: "x" }]);
    expect((await read("a,b\ns,V\n1,2\n3,4\n")).rows[0]).toContain("text above numeric columns");
  });

  test("is released by an idle pipe", async () => {
    const pipe = new PassThrough();
    const rows: unknown[] = [];
    const result = convert(pipe, stock, { rows });
    pipe.write("name,city\nAnn,Oslo\n");
    await expect.poll(() => rows, { timeout: 10_000 }).toEqual([{ name: "Ann", city: "Oslo" }]);
    pipe.end("Bo,Bern\n");
    expect((await result).rows).toHaveLength(2);
  });

  test("is not delayed once they show that the columns have text", async () => {
    const rows: unknown[] = [];
    async function* pipe() {
      yield Buffer.from("name,city\nAnn,Oslo\nBo,Bern\nCy,Riga\n");
      expect(rows).toHaveLength(3);
    }
    await convert(pipe(), stock, { rows });
  });
});

describe("empty cells", () => {
  const constraint = fc.constantFrom<object>(
    {},
    { enum: ["a"] },
    { enum: ["a", ""] },
    { const: "a" },
    { minLength: 1 },
    { pattern: "^a*$" },
    { pattern: "a" },
    { not: { maxLength: 0 } },
    { if: { minLength: 1 }, else: { enum: ["a"] } },
    ...["email", "uri", "uri-reference", "uri-template", "json-pointer", "regex", "hostname", "time", "uuid"].map(
      (format) => ({ format }),
    ),
  );

  test("omits a string exactly if the JSON Schema rejects an empty one", () =>
    check(
      fc.property(
        fc.constantFrom(...drafts),
        fc.constantFrom("anyOf", "allOf"),
        constraint,
        constraint,
        async (draft, keyword, a, b) => {
          const definition = jsonSchema(draft, { type: "string", [keyword]: [a, b] });
          const schema = json("s", { schema: definition });
          await schema.prepare?.();
          const isValid = await (async () => schema.encode({ v: "" }))().then(Boolean, () => false);
          expect((await convert("id,v\n1,", jsonSchemaColumnTypes(definition))).rows).toEqual([
            isValid ? { id: "1", v: "" } : { id: "1" },
          ]);
        },
      ),
      100,
    ));

  test("omits Avro enums and fixed values", async () => {
    const avro = avroTypes({
      a: { type: "enum", name: "E", symbols: ["x"] },
      b: "E",
      c: { type: "fixed", name: "F", size: 1 },
      d: "string",
    });
    expect((await convert("a,b,c,d\nx,,,\n,x,,", avro)).rows).toEqual([
      { a: "x", d: "" },
      { b: "x", d: "" },
    ]);
  });
});

describe("dates", () => {
  const schemasForFormat = (format: string) =>
    drafts.flatMap((draft) =>
      [
        { type: "string", format },
        { format },
        { type: ["string", "null"], format },
        { anyOf: [{ type: "string", format }, { enum: [""] }] },
      ].map((field) => jsonSchemaColumnTypes(jsonSchema(draft, field))),
    );

  test("applies the same rules to every kind of schema", { tags: "slow" }, async () => {
    const days = [...schemasForFormat("date"), avroTypes({ v: { type: "int", logicalType: "date" } })];
    const instants = [
      ...schemasForFormat("date-time"),
      avroTypes({ v: ["null", { type: "long", logicalType: "timestamp-millis" }] }),
    ];
    await check(
      fc.property(
        fc.constantFrom(...days),
        fc.constantFrom(...instants),
        fc.nat(),
        async (daySchema, instantSchema, seconds) => {
          const [day = "", time] = new Date(seconds * 1_000).toISOString().split(/[T.]/);
          const invalid = [
            "01/07/2026",
            day.slice(2).split("-").reverse().join("/"),
            "46204",
            `${day} 10:00:00`,
            `${day} 25:00:00Z`,
            "2026-02-30",
          ];
          const errors = invalid.map(() => expect.stringMatching(/^column "v": /));
          const read = async (cell: string, types: ColumnTypes) =>
            (await convert(["v", cell, ...invalid].join("\n"), types)).rows;
          expect(await read(`${day} 00:00:00`, daySchema)).toEqual([{ v: day }, ...errors]);
          expect(await read(`${day} ${time}+02`, instantSchema)).toEqual([{ v: `${day}T${time}+02:00` }, ...errors]);
        },
      ),
      100,
    );
  });

  test.each([
    [{ anyOf: [{ format: "date" }, { format: "date-time" }] }, ["2026-07-01", "2026-07-01T10:00:00Z"]],
    [{ format: "date-time" }, ["2016-12-31T23:59:60Z", "2026-07-01T10:00:00.123456789012Z"]],
    [{ format: "date-time", pattern: "\\dZ?$" }, ["2026-07-01T10:00:00", "2026-07-01T10:00:00Z"]],
  ])("keeps the valid values of %j unchanged", async (field, cells) => {
    const { rows } = await convert(["v", ...cells].join("\n"), jsonSchemaColumnTypes(jsonSchema(undefined, field)));
    expect(rows).toEqual(cells.map((v) => ({ v })));
  });
});

describe("headers", () => {
  test.each([
    [",pieces\n0,5\n1,6", 1],
    ['"","pieces"\n"a",5\n"b",6', 1],
    [",,pieces\n0,a,5\n0,b,6", 1],
    [",pieces\n,5\n,6", 0],
  ])("skips the unnamed leading columns of %j with %i warnings", async (text, count) => {
    expect(await convert(text, stock)).toEqual({
      rows: [{ pieces: 5 }, { pieces: 6 }],
      warnings: Array(count).fill(expect.stringContaining("index")),
    });
  });

  test.each(["Stock", "Stock, July", "Stock,", ",Stock"])(
    "does not mistake the title %j for the header",
    async (title) => {
      await expect(convert(`${title}\n\nitem,pieces\na,1\n`, stock)).rejects.toThrow("--skip-lines 2");
    },
  );
});

describe("the order of day and month", () => {
  const date = { type: "string", format: "date" };
  const types = jsonSchemaColumnTypes(
    JSON.stringify({ properties: { note: { type: "string" }, day: date, due: date } }),
  );
  const error = (text: string) => expect.stringContaining(text);
  const daysOf = async (cells: string[], options?: Options) => {
    const text = `note,day\n${cells.map((cell) => `12/31/2026,${cell}\n`).join("")}`;
    // One record per read, so that a later record must be awaited.
    const { rows } = await convert(Readable.from(text.split(/^/m).map((line) => Buffer.from(line))), types, options);
    return rows.map((row) => (row as { day?: string }).day ?? row);
  };

  test("comes from a later record, and not from a text column", async () => {
    expect(await daysOf(["3/4/2026", "25/11/2026"])).toEqual(["2026-04-03", "2026-11-25"]);
    expect(await daysOf(["3/4/2026", "11/25/2026"])).toEqual(["2026-03-04", "2026-11-25"]);
    expect(await daysOf(["3/4/2026", "2026/11/25"])).toEqual([error("pass --date-order dmy"), "2026-11-25"]);
  });

  test("comes from another date column, and leaves text unchanged", async () => {
    const { rows } = await convert("note,day,due\n3/4/2026,3/4/2026,25/11/2026\n", types);
    expect(rows).toEqual([{ note: "3/4/2026", day: "2026-04-03", due: "2026-11-25" }]);
  });

  test("comes neither from a date that does not exist, nor from one with another separator", async () => {
    for (const other of ["31/4/2026", "00/99/9999", "99/01/2026", "25.11.2026"]) {
      expect((await daysOf(["3/4/2026", other]))[0]).toEqual(error("pass --date-order dmy"));
    }
  });

  test("is the same in a resumed run", async () => {
    expect(await daysOf(["25/11/2026", "3/4/2026"], { fromLine: 3 })).toEqual(["2026-04-03"]);
  });

  test("is not guessed once a file has shown both orders", async () => {
    const cells = [...Array(25).fill("25/11/2026"), "11/25/2026", "3/4/2026", "4 Mar 2026"];
    expect((await daysOf(cells)).slice(24)).toEqual(["2026-11-25", error("mixed"), error("mixed"), "2026-03-04"]);
  });

  test("is rejected from the first record if the first records show both orders", async () => {
    const { rows } = await convert("note,day\na,3/4/2026\nb,25/11/2026\nc,11/25/2026\n", types);
    expect(rows).toEqual(Array(3).fill(error("mixed order")));
  });

  test("follows --date-order, which rejects the other order", async () => {
    const days = await daysOf(["3/4/2026", "25/11/2026"], { dateOrder: "mdy" });
    expect(days).toEqual(["2026-03-04", error("has the order dmy, but --date-order is mdy")]);
  });
});

test.each([
  ["ID,Id", 'columns "ID" and "Id" both match the field "id"; rename one of them'],
  ["ID,ID", 'duplicate column "ID" in the CSV header'],
  ["ID,id", { ID: "1", id: 2 }],
])("the header %s does not lose a cell", async (header, expected) => {
  const { rows } = await convert(`${header}\n1,2\n`, avroTypes({ id: "int" }));
  expect(rows).toEqual([expected]);
});
