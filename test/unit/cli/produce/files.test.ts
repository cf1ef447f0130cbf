import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { zstdCompressSync } from "node:zlib";
import { describe, expect, test } from "vitest";
import { broker, folder, type ProduceResult, send, topics } from "./send-file.ts";

// Publishes files in the formats that common editors and export tools write, and checks the resulting messages.

/** Encodes strings as UTF-8, one character per byte. */
const utf8 = (...texts: string[]) => texts.map((text) => Buffer.from(text).toString("latin1"));
const utf16be = (text: string) => Buffer.from(text, "utf16le").swap16();

describe("text encodings", () => {
  const text = "Zoë: 1 €\r\nJosé\r\n";
  const lines = utf8("Zoë: 1 €", "José");

  test.each<[string, Uint8Array, string[]?]>([
    ["UTF-8", Buffer.from(text)],
    ["UTF-8 with a BOM (Notepad, Excel)", Buffer.from(`\ufeff${text}`)],
    ["UTF-16LE with a BOM (PowerShell)", Buffer.from(`\ufeff${text}`, "utf16le")],
    ["UTF-16BE with a BOM", utf16be(`\ufeff${text}`)],
    ["UTF-16BE with a BOM and --encoding utf-16 (Java)", utf16be(`\ufeff${text}`), ["--encoding", "UTF-16"]],
    ["UTF-16LE without a BOM", Buffer.from(text, "utf16le"), ["--encoding", "utf-16le"]],
    ["UTF-16BE without a BOM", utf16be(text), ["--encoding", "utf-16be"]],
    ["UTF-8 whose BOM overrides --encoding", Buffer.from(`\ufeff${text}`), ["--encoding", "windows-1252"]],
    ["text with CR line endings", Buffer.from(text.replaceAll("\r\n", "\r"))],
    ["text with LF line endings and no final newline", Buffer.from(text.replaceAll("\r\n", "\n").trimEnd())],
    [
      "windows-1252 with --encoding",
      Uint8Array.from([...Buffer.from("Zo\xeb: 1 ", "latin1"), 0x80, 0x0a, ...Buffer.from("Jos\xe9\n", "latin1")]),
      ["--encoding", "windows-1252"],
    ],
  ])("publishes %s as UTF-8 lines", async (_, content, options = []) => {
    const { code, payloads } = await send("a.log", content, ...options);
    expect({ code, payloads }).toEqual({ code: 0, payloads: lines });
  });

  test.each<[string, Uint8Array, string[]?]>([
    ["UTF-16 without a BOM", Buffer.from("订单一\n上海二\n", "utf16le")],
    ["UTF-32", Buffer.from("fffe0000610000000a000000", "hex")],
    ["a zstd archive", zstdCompressSync("a\nb\n")],
    ["a PNG image, whose first line has no NUL", Buffer.from("89504e470d0a1a0a0000000d", "hex")],
    ["a workbook, despite --encoding", Buffer.from("d0cf11e0a1b11ae10000", "hex"), ["--encoding", "windows-1252"]],
  ])("rejects %s", async (_, content, options = []) => {
    const { code, payloads, stderr } = await send("a", content, ...options);
    expect([code, payloads, stderr]).toEqual([1, [], expect.stringMatching(/not a text file.*--encoding utf-16le/)]);
  });

  test("rejects text that is not valid in the given encoding", async () => {
    const { code, stderr } = await send("a.log", Buffer.from("Zo\xeb\n", "latin1"), "--encoding", "utf-8");
    expect([code, stderr]).toEqual([1, expect.stringContaining("is not valid utf-8")]);
  });

  test.each([
    ["a.log", []],
    ["a.csv", []],
    ["a.log", ["--key", "k"]],
  ])("sends Latin-1 lines unchanged from the file %s with the arguments %j", async (name, args) => {
    const { code, payloads, stderr } = await send(name, Buffer.from("a\nZo\xeb\nM\xfcller\n", "latin1"), ...args);
    expect({ code, payloads }).toEqual({ code: 0, payloads: ["a", "Zo\xeb", "M\xfcller"] });
    expect(stderr.match(/is not valid UTF-8/g)).toHaveLength(1);
    expect(stderr).toMatch(/line 2 of .*--encoding windows-1252/);
  });

  test.each([
    ["a.log", "a\nZo\xeb\n", ["--schema", "text:latin"], "a"],
    ["a.csv", "name\nZo\xeb\n", ["--header", "--objects"], undefined],
  ])("rejects a Latin-1 line in %s if the line must be decoded as text", async (name, text, args, first) => {
    const { code, payloads, stderr } = await send(name, Buffer.from(text, "latin1"), ...args);
    expect({ code, payloads }).toEqual({ code: 1, payloads: first ? [first] : [] });
    expect(stderr).toMatch(/line 2: .*--encoding windows-1252/);
  });

  test("--encoding binary sends every byte, including a BOM", async () => {
    const bytes = Buffer.from([0xff, 0xfe, 0x61, 0x00, 0x0a, 0x1f, 0x8b]);
    expect((await send("a.log", bytes, "--encoding", "binary")).payloads).toEqual(["\xff\xfea\0", "\x1f\x8b"]);
  });
});

describe("blank lines", () => {
  test("sends blank lines in plain text unless --blank-lines skip is set", async () => {
    expect((await send("a.log", "a\n\nb\n\n")).payloads).toEqual(["a", "", "b", ""]);
    const { payloads, stderr } = await send("a.log", "a\n\n  \nb\n", "--blank-lines", "skip");
    expect(payloads).toEqual(["a", "b"]);
    expect(stderr).toContain("2 messages");
    expect(stderr).toContain("2 blank lines skipped");
  });

  test("skips blank lines if the input is JSON Lines or CSV, or if --key-from is set", async () => {
    const json = await send("a.jsonl", '{"a":1}\n\n{"a":2}\n\n');
    expect(json).toMatchObject({ code: 0, payloads: ['{"a":1}', '{"a":2}'] });
    expect(json.stderr).toContain("2 blank lines skipped");
    expect((await send("a.csv", "a,b\n,\n\n1,2\n,,\n")).payloads).toEqual(["a,b", "1,2"]);
    expect(await send("a.log", "a b\n\n", "--key-from", "field:2")).toMatchObject({ code: 0, keys: ["b"] });
    expect((await send("a.jsonl", "{}\n\n", "--blank-lines", "send")).payloads).toEqual(["{}", ""]);
  });
});

test.each<[string, string, string[], boolean]>([
  ["a.csv", "\n \n", [], true],
  ["a.csv", "a,b\n,\n,\n", ["--header"], true],
  ["a.csv", "sep=;\n", [], true],
  ["a.log", "\n", ["--key-from", "field:1"], true],
  ["a.json", ",", ["--format", "json"], true],
  ["a.csv", "", [], false],
  ["a.csv", "\ufeff", [], false],
  ["a.csv", "a,b\r\n\r\n", ["--header"], false],
  ["a.json", "[ ]\n", ["--format", "json"], false],
  ["a.log", "a\n", ["--skip-lines", "1"], false],
  ["a.log", "a\n", ["--from-line", "2"], false],
  ["a.log", "\n", ["--blank-lines", "skip"], false],
])("%s with the content %j and the arguments %j yields no message; warns: %s", async (name, content, args, warns) => {
  const { code, payloads, stderr } = await send(name, content, "--quiet", ...args);
  expect([code, payloads, stderr]).toEqual([0, [], warns ? expect.stringContaining("no messages found in") : ""]);
});

test.each<[object, boolean]>([
  [{ properties: { order_id: { type: "integer" } } }, true],
  [{ $ref: "#/$defs/order", $defs: { order: { properties: { order_id: {} } } } }, true],
  [{ type: "object" }, false],
  [{ properties: { order_id: {}, price: { type: "number" } } }, false],
  [{ properties: { "Order No": {} } }, false],
  [{ properties: { id: {} }, patternProperties: { "^Order": {} } }, false],
  [{ properties: { id: {} }, additionalProperties: { type: "integer" } }, false],
])("compares a header with the JSON Schema %j; warns once: %s", async (schema, warns) => {
  const file = join(folder, "schema.json");
  await writeFile(file, JSON.stringify(schema));
  const args = ["--header", "--schema", `json:header-${topics}`, "--schema-file", file];
  const { code, stderr } = await send("a.csv", "Order No,Price\n1,2\n3,4\n", ...args);
  const warnings = stderr.match(/no column of the header matches.*"Order No".*"order_id"/g) ?? [];
  expect([code, warnings.length, stderr.includes("no column")]).toEqual([0, warns ? 1 : 0, warns]);
});

test("warns once about invalid lines in a JSON Lines file", async () => {
  for (const content of ['{"a":1}\n# x\nTypeError: x\n', '// exported\n{"a":1}\n']) {
    const { code, payloads, stderr } = await send("a.jsonl", content);
    expect({ code, payloads }).toEqual({ code: 0, payloads: content.trim().split("\n") });
    expect(stderr.match(/line [12] of .* is not valid JSON/g)).toHaveLength(1);
  }
});

test.each([
  ["--key-from", "json:a"],
  ["--schema", "int64:counts"],
  ["--format", "messages"],
])("does not report a line as sent if %s %s rejects it", async (...options) => {
  const { code, payloads, stderr } = await send(
    "a.jsonl",
    Buffer.from("# x\n\xeb\n", "latin1"),
    "--keep-going",
    ...options,
  );
  expect([code, payloads, stderr]).toEqual([1, [], expect.not.stringContaining("sent unchanged")]);
});

test("does not suggest --schema json if it is set", async () => {
  const { stderr } = await send("a.jsonl", '{"a":1}\n# x\n', "--schema", "json:orders");
  expect(stderr).toContain("invalid JSON");
  expect(stderr).not.toContain("use --schema");
});

test("suggests --format when the content looks like another format", async () => {
  const cells = 'id\tnote\n1\t"a\nb"\n2\t"c\nd"\n';
  const table = await send("a.txt", cells);
  expect(table.payloads).toHaveLength(5);
  expect(table.stderr.match(/line 2 of .* --format csv/g)).toHaveLength(1);
  expect((await send("a.txt", cells, "--format", "csv")).payloads).toHaveLength(3);
  expect((await send("a.log", '1 "GET /"\n5" disk\n,"a"\n')).stderr).not.toContain("--format");

  const array = await send("a.json", '[{"id":1},{"id":2}]\n');
  expect(array.payloads).toEqual(['[{"id":1},{"id":2}]']);
  expect(array.stderr).toContain("--format json to send each element");
  expect((await send("a.jsonl", '[{"id":1}]\n[{"id":2}]\n')).stderr).not.toContain("--format");
});

test("does not split tab-separated columns on spaces", async () => {
  const content = "id\tname\tkey\n1\tZoë Müller\tk 1\n";
  expect((await send("a.tsv", content, "--key-from", "field:3")).keys).toEqual(["key", "k 1"]);
  expect((await send("a.txt", content, "--key-from", "field:3")).keys).toEqual(["key", "k 1"]);
  expect((await send("a.log", "2026-07-01 12:00\tINFO x\n", "--key-from", "field:3")).keys).toEqual(["INFO"]);
});

describe("CSV", () => {
  const byName = ["--header", "--key-from", "csv:customer"];

  test("sends a record that contains quoted newlines as a single message", async () => {
    const { payloads, keys } = await send(
      "a.csv",
      'id,note,customer\r\n1,"a\r\nb, ""c""",c-7\r\n2,x,c-8\r\n',
      ...byName,
    );
    expect(payloads).toEqual(['1,"a\r\nb, ""c""",c-7', "2,x,c-8"]);
    expect(keys).toEqual(["c-7", "c-8"]);
  });

  test("supports the CR line endings that Excel for Mac writes", async () => {
    const { payloads } = await send("a.csv", 'id,note\r1,"a\nb"\r2,x\r');
    expect(payloads).toEqual(["id,note", '1,"a\nb"', "2,x"]);
  });

  test.each([
    ["the end of the file", 'a,b\n1,"x\n2,y\n3,z\n', ["a,b"]],
    ["a later quote", 'a,b\n1,"x\n2,y\n3,"z"\n4,w\n', ["a,b", "4,w"]],
  ])("reports how many lines a stray quote joins, up to %s", async (_, content, expected) => {
    const { code, payloads, stderr } = await send("a.csv", content, "--keep-going");
    expect({ code, payloads }).toEqual({ code: 1, payloads: expected });
    expect(stderr).toMatch(/^danube: line 2: .*the record spans 3 lines, and skipping it skips them all/m);
  });

  test("rejects a header whose unclosed quote would hide the records", async () => {
    const { code, stderr } = await send("a.csv", 'a,"b\n1,2\n', "--header");
    expect([code, stderr]).toEqual([1, expect.stringMatching(/invalid header on line 1 .*unterminated/)]);
  });

  test.each<[string, string]>([
    ["semicolons and decimal commas", "id;total;customer\n1;12,50;c-7\n2;3,00;c-8\n"],
    ["tabs and spaces within fields", "id\tname\tcustomer\n1\tZoë Müller\tc-7\n2\t\tc-8\n"],
    ["pipes", "id|customer\n1|c-7\n2|c-8\n"],
    ["an Excel sep= line", "sep=;\r\nid;a,b;customer\r\n1;2,3;c-7\r\n2;3,4;c-8\r\n"],
    ["semicolons and a comma in every record", "customer;total, EUR\nc-7;12,50\nc-8;3,00\n"],
    ["all fields quoted", '"id","customer"\n"1","c-7"\n"2","c-8"\n'],
    ["spaces after separators", 'id, note, customer\n1, "a, b", c-7\n2, x, c-8\n'],
    ["an uppercase header", "ID,CUSTOMER \n1,c-7\n2,c-8\n"],
  ])("finds the key column in a file with %s", async (_, content) => {
    expect(await send("a.csv", content, ...byName)).toMatchObject({ code: 0, keys: ["c-7", "c-8"] });
  });

  test("detects the separator of a .tsv file from its content", async () => {
    for (const [separator, total] of [
      [";", "12,50"],
      [",", "12.50"],
      ["\t", "12,50"],
    ]) {
      const content = [
        ["id", "total", "customer"],
        ["1", total, "c-7"],
      ]
        .map((row) => row.join(separator))
        .join("\n");
      expect(await send("a.tsv", content, ...byName)).toMatchObject({ code: 0, keys: ["c-7"] });
    }
  });

  describe("a title above the header", () => {
    async function sendWithSchema(content: string, ...args: string[]): Promise<ProduceResult> {
      const file = join(folder, "titled.json");
      await writeFile(file, JSON.stringify({ properties: { id: { type: "integer" }, customer: { type: "string" } } }));
      return send("a.csv", content, "--header", "--schema", "json:titled", "--schema-file", file, ...args);
    }

    test.each([
      ["Orders\nid,customer\n1,c-7\n", "line 1 of .*, above the header on line 2"],
      ["Orders in March,\r\n,\r\nID,Customer\r\n1,c-7\r\n", "lines 1 to 2 of .*, above the header on line 3"],
      ['"Orders;\nMarch"\nExported: today, 9:00\nid;customer\n1;c-7\n', "lines 1 to 3 of "],
    ])("is skipped and reported in %j", async (content, notice) => {
      const { code, payloads, keys, stderr } = await sendWithSchema(content, "--key-from", "csv:customer");
      expect([code, payloads, keys]).toEqual([0, ['{"id":1,"customer":"c-7"}'], ["c-7"]]);
      expect(stderr).toMatch(new RegExp(`skipped ${notice}`));
    });

    test("is skipped when the import is resumed", async () => {
      const { payloads } = await sendWithSchema("Orders\nid,customer\n1,a\n2,b\n", "--from-line", "4");
      expect(payloads).toEqual(['{"id":2,"customer":"b"}']);
    });

    test.each([
      ["it may be a row", "0,c-6\nid,customer\n1,c-7\n", "--skip-lines 1"],
      ["no column below it is a field", "Orders\nno,name,city\n1,a,b\n", "--skip-lines 1"],
    ])("is not skipped if %s", async (_, content, hint) => {
      const { code, payloads, stderr } = await sendWithSchema(content);
      expect([code, payloads, stderr]).toEqual([1, [], expect.stringContaining(hint)]);
    });

    test("is not reported if there are only blank lines", async () => {
      expect((await sendWithSchema("\n,\nid,customer\n1,a\n")).stderr).not.toContain("above the header");
    });
  });

  test("without a schema, rejects a file with a title above the header unless --skip-lines is set", async () => {
    const content = "Orders of July\n\nid,customer\n1,c-7\n";
    const rejected = await send("a.csv", content, ...byName);
    expect(rejected).toMatchObject({ code: 1, payloads: [] });
    expect(rejected.stderr).toMatch(/the header of .* seems to be on line 3; pass --skip-lines 2 /);
    expect((await send("a.csv", content, ...byName, "--skip-lines", "0")).stderr).toMatch(
      /column "customer" not found .* on line 1 of .*: columns are "Orders of July"; use --skip-lines/,
    );
    expect(await send("a.csv", content, ...byName, "--skip-lines", "2")).toMatchObject({ code: 0, keys: ["c-7"] });
  });

  test("does not treat decimal commas as column separators", async () => {
    const { keys, stderr } = await send("a.csv", "12,50;c-7;3,20\n1.234,00;c-8;-4,10\n", "--key-from", "csv:2");
    expect(keys).toEqual(["c-7", "c-8"]);
    expect(stderr).toMatch(/ambiguous column separator in .*: ";" or ","; using ";", pass --separator/);
    const lists = await send("a.csv", "1,a;b\n2,c;d\n", "--key-from", "csv:2");
    expect(lists.keys).toEqual(["a;b", "c;d"]);
    expect(lists.stderr).toContain("--separator");
    expect((await send("a.csv", "id,tags\n1,a;b\n", "--header", "--key-from", "csv:tags")).stderr).not.toContain(
      "--sep",
    );
  });

  test("reads the quotes of Spark and MySQL only with --quotes backslash", async () => {
    const records = ['1,"Pipe 3\\"",5', "2,Valve,6", '3,"27\\", wide\\\\",7', '4,"a \\"b\\"\nc",8', '5,"\\"\\"",9'];
    for (const end of ["\n", "\r\n"]) {
      const content = [["id,customer,total", ...records].join(end), end].join("");
      const { code, payloads, keys } = await send("a.csv", content, ...byName, "--quotes", "backslash");
      expect({ code, payloads }).toEqual({ code: 0, payloads: records });
      expect(keys).toEqual(['Pipe 3"', "Valve", '27", wide\\', 'a "b"\nc', '""']);
    }
    for (const record of records.filter((text) => text.includes("\\"))) {
      const { code, payloads, stderr } = await send("a.csv", `id,customer,total\n${record}\n`, "--header");
      expect([code, payloads, stderr], record).toEqual([1, [], expect.stringContaining("--quotes backslash")]);
    }
    const folders = 'id,customer,n\n1,"C:\\",5\n2,"D:\\a\\",6\n';
    expect((await send("a.csv", folders, ...byName)).keys).toEqual(["C:\\", "D:\\a\\"]);
  });

  test("does not merge lines because of a stray quote", async () => {
    const { code, payloads, stderr } = await send("a.csv", 'id,name\n1,"Pipe\n2,"Screen"\n3,x\n');
    expect({ code, payloads }).toEqual({ code: 1, payloads: ["id,name"] });
    expect(stderr).toMatch(
      /^danube: line 2: misplaced quote on line 3; the record spans 2 lines, and skipping it skips them all; pass --quotes/m,
    );
  });

  test.each(["\t", "|"])("requires --quotes if a quoted cell looks like rows separated by %j", async (separator) => {
    const rows = ['1,"Pipe,5', '2,disk 5",6'].map((row) => row.replaceAll(",", separator));
    const sendRows = (...args: string[]) => send("a.csv", `${rows.join("\n")}\n`, "--separator", separator, ...args);
    const { code, payloads, stderr } = await sendRows();
    expect([code, payloads, stderr]).toEqual([1, [], expect.stringContaining("--quotes double or --quotes none")]);
    expect((await sendRows("--quotes", "none")).payloads).toEqual(rows);
    expect((await sendRows("--quotes", "double")).payloads).toEqual([rows.join("\n")]);
    expect((await send("a.csv", `a${separator}b\n1${separator}"x\ny"\n`)).payloads).toHaveLength(2);
  });

  test("sends TSV rows whose quotes are text", async () => {
    const rows = ['1\t"Weird Al" Yankovic', '2\t{"k":"say \\"hi\\""}', "3\tc"];
    expect((await send("a.tsv", `${rows.join("\n")}\n`)).payloads).toEqual(rows);
  });

  test("rejects --quotes for other formats", async () => {
    expect((await send("a.log", "a\n", "--quotes", "none")).stderr).toContain("--quotes requires --format csv");
  });

  test("rejects an unterminated quoted field and reports its line", async () => {
    const { code, payloads, stderr } = await send("a.csv", 'a,b\n1,"x\n2,y\n3,z\n');
    expect({ code, payloads }).toEqual({ code: 1, payloads: ["a,b"] });
    expect(stderr).toMatch(/^danube: line 2: unterminated quoted field.*--quotes none/m);
    expect((await send("a.csv", 'a,b\n1,"x\n', "--format", "lines")).payloads).toEqual(["a,b", '1,"x']);
  });
});

describe("JSON", () => {
  const indented = JSON.stringify(
    [
      { id: 1, n: 'a ] \\ " b' },
      { id: 2, n: [1, { a: null }] },
    ],
    null,
    2,
  );

  test("rejects multi-line JSON without --format json, and does not create the topic", async () => {
    for (const content of [indented, "{\n}", '[{"id":1},\n{"id":2}]', '{"id":1},\n{"id":2}']) {
      const { code, payloads, stderr } = await send("a.json", content);
      expect({ code, payloads }).toEqual({ code: 1, payloads: [] });
      expect(stderr).toContain("--format json");
      expect(broker.topics().map(({ topic }) => topic)).not.toContain(`/default/files-${topics}-end`);
    }
  });

  test("rejects a line that contains multiple JSON values unless --format is set", async () => {
    for (const content of ['{"id":1}{"id":"}{"}', '{"id":1} {"id":"}{"}\n', '{"id":1},{"id":"}{"}\n']) {
      const { code, payloads, stderr } = await send("a.json", content);
      expect({ code, payloads }).toEqual({ code: 1, payloads: [] });
      expect(stderr).toMatch(/^line 1 of .* contains multiple JSON values.*--format json/);
      expect(broker.topics().map(({ topic }) => topic)).not.toContain(`/default/files-${topics}-end`);
      expect((await send("a.json", content, "--format", "json")).payloads).toEqual(['{"id":1}', '{"id":"}{"}']);
      expect((await send("a.json", content, "--format", "lines")).payloads).toEqual([content.trimEnd()]);
    }
    for (const line of ['[12] {"id":1}', '{"id":1} done', "{id} {id}"]) {
      expect((await send("a.log", line)).payloads).toEqual([line]);
    }
  });

  test("--format json sends each array element and preserves number literals", async () => {
    const { code, payloads } = await send("a.json", indented, "--format", "json");
    expect({ code, payloads }).toEqual({
      code: 0,
      payloads: ['{"id":1,"n":"a ] \\\\ \\" b"}', '{"id":2,"n":[1,{"a":null}]}'],
    });
    const numbers = '[ 12345678901234567890 , 1.0, "x", [ ] ]{"a" : 1}\n{"a":2} 7';
    expect((await send("a.json", numbers, "--format", "json")).payloads).toEqual([
      "12345678901234567890",
      "1.0",
      '"x"',
      "[]",
      '{"a":1}',
      '{"a":2}',
      "7",
    ]);
  });

  test("reports the position of a truncated or invalid JSON value", async () => {
    const cut = await send("a.json", '[{"a":1},{"a":', "--format", "json");
    expect(cut).toMatchObject({ code: 1, payloads: ['{"a":1}'] });
    expect(cut.stderr).toMatch(/^danube: value 2: unexpected end of JSON.*spans the rest of the input/m);
    const result = await send("a.json", '[{"a":1},{a:2},{"a":3}]', "--format", "json", "--keep-going");
    expect(result).toMatchObject({ code: 1, payloads: ['{"a":1}', '{"a":3}'] });
    expect(result.stderr).toMatch(/^danube: value 2: invalid JSON/m);
  });
});

describe("consume --json output as input", () => {
  const head = '{"topic":"/default/a","offset":1,"time":"2026-12-23T13:00:30.037Z","producer":"p","attributes":{}';
  const lines = [`${head},"payload":"x"}`, `${head},"key":"k","payload":{"id":12345678901234567890, "a":[1]}}`];

  test("--format messages restores the original messages", async () => {
    const text = `${lines.join("\n")}\n\n`;
    expect(await send("a.jsonl", text, "--format", "messages")).toMatchObject({
      payloads: ["x", '{"id":12345678901234567890, "a":[1]}'],
      keys: [undefined, "k"],
    });
    expect((await send("a.jsonl", text, "--format", "messages", "--key", "own")).keys).toEqual(["own", "own"]);
  });

  test("suggests --format messages if the input comes from consume --json", async () => {
    const { payloads, stderr } = await send("a.jsonl", lines.join("\n"));
    expect(payloads).toEqual(lines);
    expect(stderr).toContain("--format messages");
  });

  test.each([
    ["no JSON", "expected danube-js consume --json output: invalid JSON"],
    ["{}", "missing payload"],
    ["null", "missing payload"],
    ['{"key":5,"payload":"x"}', "the key must be a string"],
    ['{"attributes":{"a":1},"payload":"x"}', "all attribute values must be strings"],
  ])("--format messages rejects the line %s", async (line, reason) => {
    const { code, payloads, stderr } = await send("a.jsonl", `${line}\n`, "--format", "messages");
    expect({ code, payloads }).toEqual({ code: 1, payloads: [] });
    expect(stderr).toContain(reason);
  });
});

test("--strip-key removes the key field from every message, even if the key is empty", async () => {
  const options = ["--strip-key", "--key-optional", "--key-from"];
  const csv = 'id,customer,total\n1,,5\n2,c-7,6\n3,"",7\n';
  const table = await send("a.csv", csv, "--header", ...options, "csv:customer");
  expect(table).toMatchObject({ payloads: ["1,5", "2,6", "3,7"], keys: [undefined, "c-7", undefined] });
  const lines = '{"id":1,"user":null}\n{"id":2,"user":"c-7"}\n{"user":"","id":3}\n{"id":4}\n';
  const json = await send("a.jsonl", lines, ...options, "json:user");
  expect(json.payloads).toEqual(['{"id":1}', '{"id":2}', '{"id":3}', '{"id":4}']);
  const log = await send("a.log", "user= a\nuser=x b\n", ...options, "match:^user=(\\w+)? ");
  expect(log).toMatchObject({ payloads: ["a", "b"], keys: [undefined, "x"] });
  const latin1 = await send(
    "a.csv",
    Buffer.from("1,c-7,Zo\xeb\n2,,M\xfcller\n", "latin1"),
    "--encoding",
    "binary",
    ...options,
    "csv:2",
  );
  expect(latin1).toMatchObject({ payloads: ["1,Zo\xeb", "2,M\xfcller"], keys: ["c-7", undefined] });
});

test("--delimiter splits on NUL and on multi-character delimiters", async () => {
  expect((await send("a", "a\nb\0c\0", "--delimiter", "\\0")).payloads).toEqual(["a\nb", "c"]);
  const utf16 = Buffer.from("a\0é\0", "utf16le");
  expect((await send("a", utf16, "--delimiter", "\\0", "--encoding", "utf-16le")).payloads).toEqual(utf8("a", "é"));
  expect((await send("a", "a||b|c||", "--delimiter", "||")).payloads).toEqual(["a", "b|c"]);
});

test("prints the --from-line value for resuming after a failure", async () => {
  const lines = ["a 1", "b 2", "c", "d 4"].join("\n");
  const first = await send("a.log", lines, "--key-from", "field:2");
  expect(first).toMatchObject({ code: 1, payloads: ["a 1", "b 2"] });
  expect(first.stderr).toMatch(/^danube: line 3: cannot extract key/m);
  expect(first.stderr).toContain(
    "line 3 failed and no later lines were attempted; use --from-line 3 to retry it, or --from-line 4",
  );
  expect((await send("a.log", lines, "--key-from", "field:2", "--from-line", "4")).payloads).toEqual(["d 4"]);
  const table = "id,customer\n1,a\n2,b\n";
  const rest = await send("a.csv", table, "--header", "--key-from", "csv:customer", "--from-line", "3");
  expect(rest).toMatchObject({ payloads: ["2,b"], keys: ["b"] });
});

test.each([
  ["skips them in JSON Lines", "{}", [], ["{}"]],
  ["sends them with --blank-lines send", "{}", ["--blank-lines", "send"], ["", " ", "{}"]],
  ["sends them in text", "tea", [], ["", " ", "tea"]],
])("leading blank lines: %s", async (_, line, args, payloads) => {
  expect(await send("input", `\n \n${line}\n`, ...args)).toMatchObject({ code: 0, payloads });
});
