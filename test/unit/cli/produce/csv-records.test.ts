import { describe, expect, test } from "vitest";
import type { Table } from "../../../../src/cli/produce/columns.ts";
import { readCells } from "../../../../src/cli/produce/csv-cells.ts";
import { readCsvRecords } from "../../../../src/cli/produce/csv-records.ts";
import { decodeUtf8 } from "../../../../src/cli/produce/lines.ts";

/** Returns the text of each record, or the message of its problem. */
async function read(text: string, chunkBytes: number, { table = {} as Table, skipLines = 0 } = {}) {
  const result = { rows: [] as string[], numbers: [] as number[], rowsBeforeEnd: 0 };
  async function* chunks() {
    const data = Buffer.from(text);
    for (let i = 0; i < data.length; i += chunkBytes) {
      yield data.subarray(i, i + chunkBytes);
    }
    result.rowsBeforeEnd = result.rows.length;
  }
  for await (const group of readCsvRecords(chunks(), { name: "a.csv", table, skipLines, maxBytes: 1_000, log() {} })) {
    for (const { data, number, problem } of group) {
      result.rows.push(problem?.message ?? decodeUtf8(data));
      result.numbers.push(number);
    }
  }
  return result;
}

describe.each([1, 7, 1_000])("in chunks of %i bytes", (chunkBytes) => {
  test.each(["\n", "\r\n", "\r", "\r\r\n"])("splits and numbers records that end with %j", async (end) => {
    const rows = ["id,note", `1,"Zoë${end}""b"",${end}"`, '2,27" screen', "3,c"];
    for (const lastEnd of ["", "\n", end]) {
      expect(await read(rows.join(end) + lastEnd, chunkBytes)).toMatchObject({ rows, numbers: [1, 2, 5, 6] });
    }
  });

  test.each([
    ["a middle cell", ["id,note,n", "1,a\rb,5", "2,c\r\rd\re,6"]],
    ["the last cell", ["id,note", "1,a\rb\rc", "2,d"]],
    ["a row below a title", ["Report", "id,note,n", "1,a\rb,5"]],
    ["every row, before an added column", ["id,note\r,n", "1,a\r,5", "2,b\r,6"]],
  ])("keeps a CR in %s", async (_, rows) => {
    expect(await read(`${rows.join("\n")}\n`, chunkBytes)).toMatchObject({ rows, numbers: rows.map((_, i) => i + 1) });
  });

  test("rejects rows that end with CR in a file that starts with LF endings", async () => {
    const { rows } = await read("id,note\n1,a\r2,b\n3,c\n", chunkBytes);
    expect(rows).toEqual(["id,note", expect.stringContaining("mixed line endings"), "3,c"]);
  });

  test.each(["\n", "\r\n", "\r"])("counts skipped lines that end with %j, and ignores their quotes", async (end) => {
    const text = ['"Report', "a,b,c", "id;n", "1;a"].join(end);
    const table: Table = {};
    expect(await read(text, chunkBytes, { table, skipLines: 2 })).toMatchObject({ numbers: [3, 4] });
    expect(table.separator).toBe(";");
  });
});

test.each(["\n", "\r", "\r\r\n"])("does not wait for the end of a pipe whose rows end with %j", async (end) => {
  expect(await read(`id,27" screen${end}1,"a"${end}2`, 1)).toMatchObject({ rowsBeforeEnd: 2 });
});

test("waits until a pipe has delivered a header and a row, below any comments", async () => {
  const table: Table = { hasHeader: true };
  await read("# a, b\n# c, d\nOrders\nid;n\n1;2\n", 1, { table });
  expect(table.separator).toBe(";");
});

test.each([
  ["an empty first line", "\na;b\n1;2\n", 1],
  ["commas in a quoted cell of several lines", 'id;text\n1;"Hello,\nAda,\nBob,\nCy,\nbye"\n', 1_000],
])("detects the separator despite %s", async (_, text, chunkBytes) => {
  const table: Table = {};
  await read(text, chunkBytes, { table });
  expect(table.separator).toBe(";");
});

test.each<[string, string[], Table?]>([
  ['  indented ,"he said, ""hi"""', ["  indented ", 'he said, "hi"']],
  ['Zoë 😀, " a " , 27" screen,', ["Zoë 😀", " a ", ' 27" screen', ""]],
  ["  ", ["  "]],
  ['"Doe, Jo", 5,"",,"a"', ["Doe, Jo", " 5", "", "", "a"]],
  ['"C:\\","D:\\a"', ["C:\\", "D:\\a"]],
  ['\t"a"\t\t b', ["", "a", "", " b"], { separator: "\t" }],
  ['é§"a§b"§ c', ["é", "a§b", " c"], { separator: "§" }],
  ['"27\\", wide\\\\",5" disk', ['27", wide\\', '5" disk'], { quotes: "backslash" }],
  ['"a" b,"c', ['"a" b', '"c'], { quotes: "none" }],
  ['"say \\"hi\\"","C:\\dir\\new"', ['say "hi"', "C:\\dir\\new"], { quotes: "backslash" }],
  ['1,{"a":"b \\"c\\""},"d"', ["1", '{"a":"b \\"c\\""}', "d"], {}],
  ['1\t"Weird Al" Yankovic', ["1", '"Weird Al" Yankovic'], { separator: "\t" }],
])("reads the cells of %j", (record, cells, table = {}) => {
  expect(readCells(record, table).map(({ value }) => value)).toEqual(cells);
});

test.each(['1,"27" screen"', '1,"a"b', '1,"a', '1,"27\\", wide"'])("rejects the malformed record %j", (record) => {
  expect(() => readCells(record, {})).toThrow(/^misplaced quote in column \d; pass --quotes/);
});
