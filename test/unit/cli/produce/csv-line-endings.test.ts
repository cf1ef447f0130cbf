import { Buffer } from "node:buffer";
import { expect, test } from "vitest";
import { joinStrayCrs } from "../../../../src/cli/produce/csv-line-endings.ts";
import { readCsvRecords } from "../../../../src/cli/produce/csv-records.ts";
import { decodeLatin1, splitLines } from "../../../../src/cli/produce/lines.ts";

async function read(text: string, chunkBytes = text.length) {
  const result = { rows: [] as string[], numbers: [] as number[], warnings: [] as string[], rowsBeforeEnd: 0 };
  function* chunks() {
    for (let i = 0; i < text.length; i += chunkBytes) {
      yield Buffer.from(text.slice(i, i + chunkBytes));
    }
    result.rowsBeforeEnd = result.rows.length;
  }
  const log = (warning: string) => result.warnings.push(warning);
  const options = { name: "a.csv", table: { separator: ",", isCsv: true }, maxBytes: 100_000, log };
  const records = readCsvRecords(splitLines(chunks(), { mixedEndings: true }), options);
  for await (const group of joinStrayCrs(records, options)) {
    for (const { data, number } of group.filter((line) => line.data.length > 0)) {
      result.rows.push(decodeLatin1(data));
      result.numbers.push(number);
    }
  }
  return result;
}

test.each([
  ["a middle cell", ["id,note,n", "1,a\rb,5", "2,c\r\rd\re,6", "3,f,7"], 2],
  ["the first cell", ["note,n", "x,4", "a\rb,5"], 3],
  ["the last cell", ["id,note", "1,a\rb\rc", "2,d"], 2],
  ["the first cell of the file", ["one\rtwo\rthree,1,x", "b,2,y"], 1],
  ["the first row", ["1,a\rb,5", "2,c,6"], 1],
  ["a row with a quoted cell", ["a,b,c", '"x,y,z",a\rb,5'], 2],
  ["a row below a title", ["Report", "id,note,n", "1,a\rb,5"], 3],
  ["a row below a title with a comma", ["Report, 2026", "id,note,n", "1,a\rb,5"], 3],
  ["a row with extra cells", ["id,note", "1,a,b\rc"], 2],
  ["a row below a short row", ["id,note,n", "1,a", "2,a\rb,5"], 3],
  ["a row below many short rows", ["id,note,x,y", "1,a", "2,b", "3,c\rd,e,f"], 4],
  ["every row, before an added column", ["id,note\r,n", "1,a\r,5", "2,b\r,6"], 1],
  ["every row of three pasted files", ["a,b\r,c\r,d", "1,2\r,3\r,4"], 1],
])("keeps a CR in %s, and warns once", async (_, rows, line) => {
  for (const text of [`${rows.join("\n")}\n`, rows.join("\r\n")]) {
    for (const chunkBytes of [1, 7, 1_000]) {
      expect(await read(text, chunkBytes)).toMatchObject({
        rows,
        numbers: rows.map((_, i) => i + 1),
        warnings: [expect.stringContaining(`line ${line} of a.csv`)],
      });
    }
  }
});

test.each(["1,x\ry,p\rq\n2,b,c\n", "1,x\ry,z\n2,p\rq,r\n3,a,b\n"])(
  "takes the width of %j from a later row",
  async (text) => {
    expect(await read(text)).toMatchObject({
      rows: text.trim().split("\n"),
      warnings: [expect.stringContaining("line 1")],
    });
  },
);

test("splits complete rows at every combination of line endings, without a warning", async () => {
  const rows = ["id,note", '1,"a\rb"', "2,", "3,c"];
  const endings = ["\n", "\r", "\r\n", "\r\r\n", "\r\r"];
  const texts = rows.reduce((starts, row) => starts.flatMap((start) => endings.map((end) => start + row + end)), [""]);
  for (const text of texts) {
    expect(await read(text, 3), JSON.stringify(text)).toMatchObject({ rows, warnings: [] });
  }
});

test.each([
  "id,n\r,a\r2,b\n3,c\r4,d\r5,e\n",
  "Report\rid,n\r1,a\r2,b\n3,c\r4,d\r5,e\n",
  "id,n,v,\n1,a,x\r2,b,y\r3,c,z\r4,d,w\r",
  "a\rb\rc\nd\re\n",
  "Sales, May, 2026\nid,n\n1,a\r2,b\r3,c\r4,d\r",
  "id,n\n1,a\r2,b\rTotal\r",
  "Report\rid,n\r1,a\r2,b\n3,c\n4,d\n",
  "# a, b, c, d\nid,n\n0,z\n1,a\r2,b\r3,c\r4,d\n",
])("keeps the rows of the mixed file %j apart", async (text) => {
  expect(await read(text)).toMatchObject({ rows: text.trim().split(/[\r\n]/), warnings: [] });
});

test.each(["", "\r", "\n", "\n\n"])("splits the uneven rows of a CR file that ends with %j", async (end) => {
  for (const count of [1, 16, 17, 18, 50]) {
    const rows = ["Report", "id,note,n", ...Array.from({ length: count }, (_, i) => `${i},a`), "total"];
    expect(await read(rows.join("\r") + end)).toMatchObject({ rows, warnings: [] });
  }
});

test.each(["\n", "\r", "\r\r\n"])("does not wait for the end of a pipe whose rows end with %j", async (end) => {
  expect(await read(`id,note${end}1,a${end}2`, 1)).toMatchObject({ rowsBeforeEnd: 2 });
});

test.each(["id,name\n1,Smith, J\n2,b\r3,c\r4,d\r5,e\r", "id,name\n1,a,\n2,b,\n3,c\r4,d\r5,e\n"])(
  "splits rows that match the header after wider rows: %j",
  async (text) => {
    expect(await read(text, 7)).toMatchObject({ rows: text.trim().split(/[\r\n]/), warnings: [] });
  },
);

test("detects the separator if the first read has only an empty line", async () => {
  const options = { name: "a.csv", table: {}, maxBytes: 100, log() {} };
  const lines = splitLines([Buffer.from("\n"), Buffer.from("a;b\n1;2\n")]);
  await readCsvRecords(lines, options).next();
  expect(options.table).toEqual({ separator: ";" });
});
