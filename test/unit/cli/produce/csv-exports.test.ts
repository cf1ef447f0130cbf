// An import publishes the rows of an export and nothing else, or names the line that it cannot classify.

import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { folder, type ProduceResult, send, topics } from "./send-file.ts";

const jsonSchema = {
  properties: { id: { type: "string" }, customer: { type: ["string", "null"] }, unitPrice: { type: "number" } },
};
const avroSchema = {
  type: "record",
  name: "Order",
  fields: [
    { name: "id", type: "string", default: "" },
    { name: "customer", type: ["null", "string"], default: null },
    { name: "unitPrice", type: "double", default: 0 },
  ],
};

async function sendWith(type: string, definition: object, text: string, ...args: string[]) {
  const file = join(folder, `schema.${type}`);
  await writeFile(file, JSON.stringify(definition));
  const schema = ["--schema", `${type}:exports-${topics}`, "--schema-file", file];
  const result = await send("a.csv", text, "--header", "--quiet", ...schema, ...args);
  return { ...result, stderr: result.stderr.replace(/.*registering it.*\n?/, "") };
}

const modes = {
  json: (text: string, ...args: string[]) => sendWith("json", jsonSchema, text, ...args),
  avro: (text: string, ...args: string[]) => sendWith("avro", avroSchema, text, "--avro-encoding", "datum", ...args),
  objects: (text: string, ...args: string[]) => send("a.csv", text, "--header", "--quiet", "--objects", ...args),
  records: (text: string, ...args: string[]) => send("a.csv", text, "--header", "--quiet", ...args),
};
type Mode = keyof typeof modes;
const typedModes: Mode[] = ["json", "avro"];
const allModes = Object.keys(modes) as Mode[];

const objectsOf = ({ payloads }: ProduceResult) => payloads.map((payload) => JSON.parse(payload));
const header = "id,customer,unitPrice\n";
const rows = "A1,Ann,10.5\nA2,Bo,4\n";
const clean = header + rows;
const comments = (count: number) => "# exported by Ann, Bo, Cy and Di, today\n".repeat(count);

async function expectPayloadsOf(mode: Mode, cleanText: string, result: ProduceResult, code: number, notice: RegExp) {
  const expected = await modes[mode](cleanText);
  expect([expected.code, expected.stderr]).toEqual([0, ""]);
  expect(result).toMatchObject({ code, payloads: expected.payloads, stderr: expect.stringMatching(notice) });
}

describe("column names", () => {
  describe.each(typedModes)("with a schema of type %s", (mode) => {
    test.each(["Unit Price", "UnitPrice", "unit_price", "UNIT-PRICE", " unit price "])(
      "%j fills unitPrice",
      async (name) => expectPayloadsOf(mode, clean, await modes[mode](`ID,Customer,${name}\n${rows}`), 0, /^$/),
    );
  });

  test.each([
    [["id", "_id"], "ID,_ID", { id: "1", _id: "2" }],
    [["unitPrice"], "unit_price,unitPrice", { unit_price: "1", unitPrice: "2" }],
  ])("prefer the closest spelling of the fields %j in %s", async (fields, names, expected) => {
    const properties = Object.fromEntries(fields.map((field) => [field, {}]));
    expect(objectsOf(await sendWith("json", { properties }, `${names}\n1,2\n`))).toEqual([expected]);
  });

  test("are refused if they match several fields", async () => {
    const result = await sendWith("json", { properties: { unitPrice: {}, unit_price: {} } }, "Unit Price,n\n1,2\n");
    expect(result).toMatchObject({ code: 1, payloads: [], stderr: expect.stringContaining("matches the fields") });
  });

  test("select the key column by the same rule", async () => {
    const byName = ["--key-from", "csv:unitPrice"];
    expect((await modes.records("id,Unit Price\n1,2\n", ...byName)).keys).toEqual(["2"]);
    expect(await modes.records("unit_price,Unit Price\n1,2\n", ...byName)).toMatchObject({ code: 1, keys: [] });
  });

  test.each([
    ["a, b\n1, x\n", "x"],
    ["a   , b   , \n1   ,    x, \n", "x"],
    ['a, b\n1, " x "\n', " x "],
    ["a,b\n1, x \n", " x "],
  ])("lose their padding in %j, and so do their cells", async (text, b) => {
    expect(objectsOf(await modes.objects(text))).toEqual([{ a: "1", b }]);
  });
});

describe("lines above the header", () => {
  const titles: [string, string][] = [
    ["a title", "Orders in March\n\n"],
    ["a padded title", ",Orders in March,\n,,\n"],
    ["a title that names a field", "Customer\n"],
    ["pairs of metadata", '"Source","Shop"\n"Customer","All"\n\n'],
    ["a comment as wide as the header", "# Orders, March, final\n"],
    ["40 comments", comments(40)],
    ["40 lines of prose", "The figures are provisional\n".repeat(40)],
  ];

  describe.each(typedModes)("with a schema of type %s", (mode) => {
    test.each(titles)("%s is skipped", async (_, title) =>
      expectPayloadsOf(mode, clean, await modes[mode](title + clean), 0, /skipped lines? 1 /),
    );
  });

  describe.each(["objects", "records"] as const)("without a schema, for %s", (mode) => {
    test.each(titles)("%s is refused, with the option that cures it", async (_, title) => {
      const count = String(title.split("\n").length - 1);
      await expectPayloadsOf(mode, header, await modes[mode](title + clean), 1, RegExp(`--skip-lines ${count} `));
      await expectPayloadsOf(mode, clean, await modes[mode](title + clean, "--skip-lines", count), 0, /^$/);
    });
  });

  test("do not hide the separator", async () => {
    const result = await modes.json(comments(300) + clean.replaceAll(",", ";"));
    await expectPayloadsOf("json", clean, result, 0, /skipped lines 1 to 300 /);
  });

  test("are skipped below those that --skip-lines names", async () => {
    await expectPayloadsOf(
      "json",
      clean,
      await modes.json(`Orders\nMarch\n${clean}`, "--skip-lines", "1"),
      0,
      /line 2 /,
    );
  });

  test("are not suspected above a header that names a field, or is malformed", async () => {
    expect((await modes.json("id,a\nx,y,z\n")).stderr).toContain("line 2: column 3 has no name");
    expect((await modes.objects('"a"b,c\nx,y\n')).stderr).toContain("invalid header on line 1");
  });

  test("are skipped if the schema has only some of the columns", async () => {
    expect(objectsOf(await modes.json("Orders\nid,a,b\nA1,x,y\n"))).toEqual([{ id: "A1", a: "x", b: "y" }]);
  });

  test.each([
    ["years as names", "Prices\nregion,2025,2026\nnorth,1,2", "--skip-lines 1 "],
    ["years as names, below a comment", "# Prices\nregion,2025,2026\nnorth,1,2\n", "--skip-lines 1 "],
    ["a title in its first and last column", "Prices,,today\nregion,item,price\nnorth,a,1\n", "--skip-lines 1 "],
    ["an empty column", "Prices\nregion,,price\nnorth,,1\n", "--skip-lines 1 "],
    ["no rows", "Prices\nregion,price\n", "--skip-lines 1 "],
    ["a header in the last comment", "# Prices\n# region,price\nnorth,1\n", "--skip-lines 1 "],
    ["more comments than one read", `${comments(2_000)}region,price\nnorth,1\n`, "--skip-lines"],
  ])("are refused in a file with %s", async (_, text, hint) => {
    expect(await modes.records(text)).toMatchObject({ code: 1, payloads: [], stderr: expect.stringContaining(hint) });
  });

  test.each([
    ["#,name", "INV-1,Ann"],
    ["name,city,,", "Ann,Oslo,,", "Bo,Rome,,moved", "Cy,Bern,,"],
    ["level,text", "WARN,full, retrying", "INFO,ok", "WARN,slow, retrying"],
    ["#name,city", "Ann,Rome"],
    ["# x,y", "1,2"],
    ['"mpg","cyl"', '"Mazda",21,6', '"Fiat",32,4'],
    [",name", "0,Ann"],
    ["id,text", "1,a, b, c", "2,d"],
    ["name,text", "Ann,a, b", "Bo,c"],
  ])("are not suspected in a file that starts with %s", async (...lines) => {
    expect(await modes.records(`${lines.join("\n")}\n`)).toMatchObject({
      code: 0,
      payloads: lines.slice(1),
      stderr: "",
    });
  });
});

describe.each(allModes)("a second export, for %s", (mode) => {
  test.each([header, `\ufeff${header}`, '"ID","Customer","Unit Price"\r\n', `\n${header}`])(
    "is appended without its header %j",
    async (second) =>
      expectPayloadsOf(mode, clean + rows, await modes[mode](clean + second + rows), 0, /which is a second header/),
  );

  test.each([
    ["reordered columns", "customer,id,unitPrice\n", /line 4 .* in other places/],
    ["comments", comments(2) + header, /lines 4 to 5 .* --from-line 6/],
    ["a title and other columns", "Orders\ncustomer,id\n", /line 5 .* in other places/],
  ])("stops the import if it has %s", async (_, second, notice) =>
    expectPayloadsOf(mode, clean, await modes[mode](clean + second + rows, "--keep-going"), 1, notice),
  );

  test("fails at its title, which can be skipped", async () => {
    const text = `${clean}Orders\nin April\n${clean}`;
    await expectPayloadsOf(mode, clean, await modes[mode](text), 1, /line 4: .* --non-data skip/);
    await expectPayloadsOf(mode, clean + rows, await modes[mode](text, "--non-data", "skip"), 0, /skipped line 5/);
  });

  test("stops the import if the first has no final line ending", async () =>
    expectPayloadsOf(
      mode,
      `${header}A1,Ann,10.5`,
      await modes[mode](clean.trim() + clean),
      1,
      /line 3 .* line ending/,
    ));
});

describe("a second header", () => {
  test("below a padded title stops the import only if the first export has a title too", async () => {
    const titled = `Orders,,\n${clean}`;
    await expectPayloadsOf("json", clean, await modes.json(titled + titled), 1, /line 5 .* --from-line 6/);
    await expectPayloadsOf("json", clean, await modes.json(titled + titled, "--from-line", "6"), 0, /line 6/);
    expect((await modes.records(`${header}A0,,\n${clean}`)).payloads).toHaveLength(3);
  });

  test("of one column is refused, unless the import resumes at it", async () => {
    const text = "word\nWord\nword\n";
    expect(await modes.records(text)).toMatchObject({ code: 1, payloads: ["Word"] });
    expect(await modes.records(text, "--from-line", "3")).toMatchObject({ code: 0, payloads: ["word"] });
  });

  test("with another name is refused, and can be sent or skipped", async () => {
    const text = "key,en,de\nhello,Hello,Hallo\ncode,en,de\nbye,Bye,Ciao\n";
    expect(await modes.records(text)).toMatchObject({ code: 1, payloads: { length: 1 } });
    expect(await modes.records(text, "--from-line", "3")).toMatchObject({ code: 0, payloads: { length: 2 } });
    expect(await modes.records(text, "--from-line", "4")).toMatchObject({ code: 0, payloads: { length: 1 } });
  });

  test("is not reported again when an import resumes below it", async () => {
    expect(await modes.records(clean + clean, "--from-line", "5")).toMatchObject({ code: 0, stderr: "" });
  });

  test.each(["a,b,1", "a,x,y", "a,a,a"])("is not suspected in the row %s", async (row) => {
    expect(await modes.records(`a,b,c\n${row}\n`)).toMatchObject({ code: 0, payloads: [row], stderr: "" });
  });
});

describe.each(allModes)("totals, for %s", (mode) => {
  test.each(["Total,,14.5", ",Grand total:,14.50", "Summe,,14.5\n\n", "合计,,$14.5", "TOTAL,,14.52"])(
    "are skipped in %j",
    async (last) => expectPayloadsOf(mode, clean, await modes[mode](clean + last), 0, /skipped line 4 .* totals/),
  );

  test.each([",,14.5", "Total 2026,,14.5", "Total,all,14.5", "Total,2,14.5"])("are refused in %j", async (last) => {
    await expectPayloadsOf(mode, clean, await modes[mode](clean + last), 1, /line 4: .* --totals skip/);
    await expectPayloadsOf(mode, clean, await modes[mode](clean + last, "--totals", "skip"), 0, /skipped line 4/);
  });

  test.each(["A3,Total,4", "A3,Total,14.5", "Total,,4", "Totality,,14.5", "A3,,14.5", "Total,,0"])(
    "are not suspected in %j",
    async (last) =>
      expect(await modes[mode](clean + last)).toMatchObject({ code: 0, payloads: { length: 3 }, stderr: "" }),
  );
});

describe("totals", () => {
  test.each([
    ["subtotals", `${clean}Subtotal,,14.5\n${rows}Subtotal,,14.5\nTotal,,29\n`, 4],
    ["two exports", `${clean}${clean}Total,,14.5\n`, 4],
    ["rounded integers", `${header}A1,Ann,30\nA2,Bo,31\nTotal,,60\n`, 2],
    ["a balance of zero", `${header}A1,Ann,0.10\nA2,Bo,0.20\nA3,Cy,(0.30)\nTotal,,0.00\n`, 3],
    ["currencies", "id,who,a,b,c\nA1,Ann,1 kr,R$ 2,EUR -1\nA2,Bo,2 kr,R$ 2,EUR 3\nTotal,,3 kr,R$ 4,EUR 2\n", 2],
    ["an unused column", "id,who,a,b\nA1,Ann,1,0\nA2,Bo,2,0\nTotal,,3,0\n", 2],
    ["decimal commas", "id;who;sum\nA1;Ann;1.000,50\nA2;Bo;-4\nGesamt;;996,50\n", 2],
  ])("are skipped in a file with %s", async (_, text, length) => {
    expect(await modes.records(text)).toMatchObject({ code: 0, payloads: { length } });
  });

  test.each([
    ["an unknown label", `${clean}A3,Cy,1\nAltogether,,15.5\n`, 3],
    ["further text", "id,who,a,b\nA1,Ann,1,x\nA2,Bo,2,y\nTotal,,3,z\n", 2],
    ["only two columns", "customer,amount\nAnn,1\nBo,2\nTotal,3\n", 2],
    ["only one row", `${header}A1,Ann,4\nTotal,,4\n`, 1],
  ])("are refused in a file with %s", async (_, text, length) => {
    expect(await modes.records(text)).toMatchObject({ code: 1, payloads: { length } });
  });

  test.each([
    "customer,amount\nAnn,1\nBo,2\nCy,3\n",
    "id,name,email\n1,Ann,a\n2,Bo,b\n3,Cy,c\n6,Di,\n",
    "day,rain,wind\nMon,0.0,5\nTue,0.2,4\nWed,0.0,3\nThu,0.2,\n",
    "name,count,price\nColgate,1,2.5\nCrest,1,3.1\nColgate Total,2,4.2\n",
    "customer,note,count\nAnn,a,1\nBo,b,2\nTotal,,4\n",
    "customer,count,amount\nAnn,1,10\nTotal,1,4\n",
    "id,customer,note,amount\nA1,Ann,x,1\nA2,Bo,x,1\nA3,Cy,x,1\nA4,Di,,3\n",
  ])("are not suspected in %j", async (text) => {
    expect(await modes.records(text)).toMatchObject({ code: 0, stderr: "" });
  });

  test("are skipped when an import is resumed, and sent on request", async () => {
    const text = `${clean}Total,,14.5\n`;
    expect(await modes.records(text, "--from-line", "4")).toMatchObject({ code: 0, payloads: [] });
    expect(await modes.records(text, "--totals", "send")).toMatchObject({ payloads: { length: 3 }, stderr: "" });
    expect((await send("a.csv", text, "--totals", "send")).stderr).toContain("--totals requires --header");
  });
});

describe.each(allModes)("the output of a database client, for %s", (mode) => {
  test.each([
    ["psql --no-align", `${clean}(2 rows)\n`, 4],
    ["sqlcmd", `${header}--,--------,---------\n${rows}\n(2 rows affected)\n`, 6],
  ])("from %s fails at its count, which can be skipped", async (_, text, line) => {
    const failure = RegExp(`line ${line}: too few columns.* --non-data skip.*\\n.*--from-line ${line} `);
    await expectPayloadsOf(mode, clean, await modes[mode](text), 1, failure);
    await expectPayloadsOf(mode, clean, await modes[mode](text, "--non-data", "skip"), 0, /which is a single cell/);
    const resumed = await modes[mode](text, "--non-data", "skip", "--from-line", String(line));
    expect(resumed).toMatchObject({ code: 0, payloads: [] });
  });

  test.each(["--,--------,---------", "----+----------+-----", ":--, --- ,--:", "-,-,-"])(
    "loses its dashes %s",
    async (dashes) =>
      expectPayloadsOf(mode, clean, await modes[mode](`${header}${dashes}\n${rows}`), 0, /line 2 .* --non-data send/),
  );
});

test("only the first record of dashes is skipped", async () => {
  expect(await modes.records("a,b\n--,--\n-,-\nx,y\n")).toMatchObject({ code: 0, payloads: ["-,-", "x,y"] });
});

describe("a single cell", () => {
  test("is sent on request, unless it cannot become an object", async () => {
    const text = `${clean}A3\nA4\n`;
    expect((await modes.records(text)).stderr).toContain("--non-data send");
    expect(await modes.records(text, "--non-data", "send")).toMatchObject({ code: 0, payloads: { length: 4 } });
    expect((await modes.objects(text)).stderr).not.toContain("--non-data send");
    expect((await send("a.csv", text, "--non-data", "send")).stderr).toContain("--non-data requires --header");
  });

  test("fails with --keep-going, which says what a rerun would repeat", async () => {
    const result = await modes.records(`${clean}note\n${rows}`, "--keep-going");
    await expectPayloadsOf("records", clean + rows, result, 1, /line 4: .*\n.*a rerun would repeat them$/);
  });

  test("needs no hint for resuming if nothing was published", async () => {
    expect((await modes.records(`${header}(0 rows)\n`)).stderr).toMatch(/^danube: line 2: .* if it is a row$/);
  });
});

describe("the count below a single column", () => {
  test.each([
    ["email\na\nb\n(2 rows)\n", ["a", "b"]],
    [" email \n-------\n a\n(1 row)\n\n", [" a"]],
    ["email\na\n\nb\n(3 rows)", ["a", "b"]],
    ["email\r\n-----\r\na\r\n\r\n(1 rows affected)\r\n", ["a"]],
    ["n\n-\n5\n\n(1 row(s) affected)\n", ["5"]],
    ["email\n(0 rows)\n", []],
  ])("is skipped in %j", async (text, payloads) => {
    const stderr = expect.stringMatching(/which is a count of the rows; --non-data send/);
    expect(await modes.records(text)).toMatchObject({ code: 0, payloads, stderr });
    expect((await modes.records(text, "--non-data", "send")).payloads.at(-1)).toMatch(/^\(\d row/);
  });

  test("is skipped above a second export, and when an import is resumed", async () => {
    const text = "email\na\n(1 row)\nemail\nb\nc\n(2 rows)\n";
    expect((await modes.records(text, "--keep-going")).payloads).toEqual(["a", "b", "c"]);
    expect(await modes.records(text, "--from-line", "6")).toMatchObject({ code: 0, payloads: ["c"] });
  });
});

describe("a first record of text above numbers", () => {
  const readings = "1,200.5,4e-3\n2,NA,<0.5\n3,203,\n";

  test.each(["days,bar,m3/h", ",[bar],[1/s]", "-,nA,-", "UTC,°C,°C"])("fails if it is %s", async (units) => {
    const text = `day,pressure,rate\n${units}\n${readings}`;
    for (const mode of ["objects", "records"] as const) {
      const expected = `day,pressure,rate\n${readings}`;
      await expectPayloadsOf(mode, header, await modes[mode](text), 1, /line 2: .* --non-data skip/);
      await expectPayloadsOf(mode, expected, await modes[mode](text, "--non-data", "skip"), 0, /skipped line 2/);
      await expectPayloadsOf(mode, expected, await modes[mode](text, "--from-line", "3"), 0, /^$/);
      expect(await modes[mode](text, "--non-data", "send")).toMatchObject({ code: 0, payloads: { length: 4 } });
    }
  });

  test("fails if it is the header below a title of the same width", async () => {
    const text = `Well,North,March\nday,pressure,rate\n${readings}`;
    await expectPayloadsOf("objects", header, await modes.objects(text), 1, /line 2: .* --skip-lines 1 /);
    expect(objectsOf(await modes.objects(text, "--skip-lines", "1"))[0]).toMatchObject({ pressure: "200.5" });
  });

  test.each([
    ["a second line of labels", `a,b,c\ns,V,K\n,Smp,Avg\n${readings}`, 3],
    ["dashes", `a,b,c\n-,-,-\ns,V,K\n${readings}`, 3],
    ["a padded note", "a,b\ns,V\n1,2\nEnd,\n", 2],
    ["two exports", `a,b,c\ns,V,K\n${readings}`.repeat(2), 6],
    ["text below the first 20 lines", `a,b\ns,V\n${"1,2\n".repeat(20)}x,y\n`, 21],
    ["rows that need several reads", `a,b,c\ns,V,\n${`1,2,${"x".repeat(40_000)}\n`.repeat(5)}`, 5],
  ])("is recognized in a file with %s", async (_, text, length) => {
    expect(await modes.records(text)).toMatchObject({ code: 1, payloads: [] });
    expect(await modes.records(text, "--non-data", "skip")).toMatchObject({ code: 0, payloads: { length } });
  });
});

test.each([
  ["name", "Ann"],
  ["name,", "Ann", "Bo"],
  ["name", "-", "--", "Bo"],
  ["name", "Ann", "(2 rows)"],
  ["name", "Ann", "Bo", "(1 row)"],
  ["name", "Ann", "(1 row)", "Bo"],
  ["name,city", "Ann,Oslo"],
  ["name,city,note", "Ann,Oslo", "Bo,,", "Cy,Riga,(2 rows)"],
  ["day,rate", "-,", "1,2"],
  ["day,rate", "NA,NA", "1,2"],
  ["a,b,c", "-,+,-", "+,+,-"],
  ["price,quality", "++,--", "+,+"],
  ["a,b,c", ",-,-", "x,y,z"],
  ["growth,sum,age", "#DIV/0!,#N/A,N.A.", "1,2,3"],
  ["day,rate", "open,open", "1,2"],
  ["day,rate,sum", "NA,null,\\N", "1,2,3"],
  ["name,age,size", "Ann,,unknown", "Bo,1,2"],
  ["id,age,size", "1,old,tall", "2,1,2"],
  ["day,rate", "1,2", "few,low", "3,4"],
  ["size,fit", "S,slim", "42,44", "L,wide", "38,40"],
  ["key,en,de", "hello,Hello,Hallo", "bye,Bye,Ciao", "zero,0,0"],
])("all rows are sent from a file with %j, %j and so on", async (...lines) => {
  const expected = { code: 0, payloads: lines.slice(1), stderr: "" };
  expect(await modes.records(`${lines.join("\n")}\n`)).toMatchObject(expected);
});

describe("a quoted empty cell", () => {
  test.each([
    ["PostgreSQL", 'id,customer\nA1,""\nA2,\n', ["", null]],
    ["PostgreSQL without NULL", 'id,customer\n"A1",""\n', [""]],
    ["an exporter that quotes all but NULL", '"id","customer"\n"A1",""\n"A2",\n', ["", null]],
    ["an exporter that quotes everything", '"id","customer",\n"A1","",\n', [null]],
  ])("from %s keeps its meaning", async (_, text, customers) => {
    expect(objectsOf(await modes.json(text)).map(({ customer }) => customer)).toEqual(customers);
  });

  test("selects the string of an Avro union, and leaves a number to its default", async () => {
    const { payloads } = await modes.avro('id,customer,unitPrice\nA,"",""\nA,,\n');
    expect(payloads).toEqual([`\x02A\x02\x00${"\0".repeat(8)}`, `\x02A\x00${"\0".repeat(8)}`]);
  });
});
