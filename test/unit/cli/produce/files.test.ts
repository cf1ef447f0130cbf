import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { zstdCompressSync } from "node:zlib";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { produce } from "../../../../src/cli/produce.ts";
import { type EmbeddedBroker, startBroker } from "../../../../src/entries/testing.ts";

// Files as people and their programs save them, and what arrives of them.

let broker: EmbeddedBroker;
let folder: string;
let topics = 0;

beforeAll(async () => {
  broker = await startBroker();
  folder = await mkdtemp(join(tmpdir(), "danube-files-"));
});
afterAll(async () => {
  await broker.close();
  await rm(folder, { recursive: true });
});

interface Sent {
  code: number;
  payloads: string[];
  keys: (string | undefined)[];
  said: string;
}

/** Publishes a file. The payloads are text, a byte a character. */
async function send(name: string, content: string | Uint8Array, ...args: string[]): Promise<Sent> {
  const topic = `/default/files-${++topics}-end`;
  const file = join(folder, `${topics}-${name}`);
  await writeFile(file, content);
  const said = vi.spyOn(console, "error").mockImplementation(() => {});
  try {
    const code = await produce
      .run([topic, file, "--broker", broker.urls[0] as string, ...args])
      .catch((error: Error) => {
        console.error(error.message);
        return 1;
      });
    const messages = broker.messages(topic);
    return {
      code,
      payloads: messages.map(({ payload }) => Buffer.from(payload).toString("latin1")),
      keys: messages.map(({ key }) => key),
      said: said.mock.calls.join("\n"),
    };
  } finally {
    said.mockRestore();
  }
}

/** UTF-8, a byte a character. */
const utf8 = (...texts: string[]) => texts.map((text) => Buffer.from(text).toString("latin1"));
const utf16be = (text: string) => Buffer.from(text, "utf16le").swap16();

describe("text, however it is saved, arrives as UTF-8", () => {
  const text = "Zoë: 1 €\r\nJosé\r\n";
  const lines = utf8("Zoë: 1 €", "José");

  test.each<[string, Uint8Array, string[]?]>([
    ["UTF-8", Buffer.from(text)],
    ["UTF-8 with a byte order mark, as Notepad and Excel write", Buffer.from(`\ufeff${text}`)],
    ["UTF-16, as PowerShell writes", Buffer.from(`\ufeff${text}`, "utf16le")],
    ["UTF-16, the high byte first", utf16be(`\ufeff${text}`)],
    ["UTF-16 without a mark", Buffer.from(text, "utf16le")],
    ["UTF-16 without a mark, the high byte first", utf16be(text)],
    ["old Mac line ends", Buffer.from(text.replaceAll("\r\n", "\r"))],
    ["Unix line ends, and none at the end", Buffer.from(text.replaceAll("\r\n", "\n").trimEnd())],
    [
      "windows-1252, if that is said",
      Uint8Array.from([...Buffer.from("Zo\xeb: 1 ", "latin1"), 0x80, 0x0a, ...Buffer.from("Jos\xe9\n", "latin1")]),
      ["--encoding", "windows-1252"],
    ],
  ])("%s", async (_, content, options = []) => {
    const { code, payloads } = await send("a.log", content, ...options);
    expect({ code, payloads }).toEqual({ code: 0, payloads: lines });
  });

  test("Chinese in UTF-16 without a mark", async () => {
    const { payloads } = await send("a.log", Buffer.from("订单一\n上海二\n", "utf16le"));
    expect(payloads).toEqual(utf8("订单一", "上海二"));
  });

  test.each([
    ["a.log", []],
    ["a.csv", []],
    ["a.log", ["--key", "k"]],
  ])("sends Latin-1 lines of %s %j unchanged, with one warning", async (name, args) => {
    const { code, payloads, said } = await send(name, Buffer.from("a\nZo\xeb\nM\xfcller\n", "latin1"), ...args);
    expect({ code, payloads }).toEqual({ code: 0, payloads: ["a", "Zo\xeb", "M\xfcller"] });
    expect(said.match(/is no UTF-8/g)).toHaveLength(1);
    expect(said).toMatch(/line 2 of .*--encoding windows-1252/);
  });

  test.each([
    ["a.log", "a\nZo\xeb\n", ["--schema", "text:latin"], "a"],
    ["a.csv", "name\nZo\xeb\n", ["--header", "--objects"], undefined],
  ])("rejects a Latin-1 line of %s that has to be decoded", async (name, text, args, first) => {
    const { code, payloads, said } = await send(name, Buffer.from(text, "latin1"), ...args);
    expect({ code, payloads }).toEqual({ code: 1, payloads: first ? [first] : [] });
    expect(said).toMatch(/line 2: .*--encoding windows-1252/);
  });

  test("--encoding binary sends every byte, also those of marks", async () => {
    const bytes = Buffer.from([0xff, 0xfe, 0x61, 0x00, 0x0a, 0x1f, 0x8b]);
    expect((await send("a.log", bytes, "--encoding", "binary")).payloads).toEqual(["\xff\xfea\0", "\x1f\x8b"]);
  });
});

describe("blank lines", () => {
  test("are messages in text, which comes out whole", async () => {
    expect((await send("a.log", "a\n\nb\n\n")).payloads).toEqual(["a", "", "b", ""]);
    const { payloads, said } = await send("a.log", "a\n\n  \nb\n", "--blank-lines", "skip");
    expect(payloads).toEqual(["a", "b"]);
    expect(said).toContain("2 messages");
    expect(said).toContain("2 blank lines skipped");
  });

  test("are none in JSON Lines, CSV, and where each line has a key", async () => {
    const json = await send("a.jsonl", '{"a":1}\n\n{"a":2}\n\n');
    expect(json).toMatchObject({ code: 0, payloads: ['{"a":1}', '{"a":2}'] });
    expect(json.said).toContain("2 blank lines skipped");
    expect((await send("a.csv", "a,b\n,\n\n1,2\n,,\n")).payloads).toEqual(["a,b", "1,2"]);
    expect(await send("a.log", "a b\n\n", "--key-from", "field:2")).toMatchObject({ code: 0, keys: ["b"] });
    expect((await send("a.jsonl", "{}\n\n", "--blank-lines", "send")).payloads).toEqual(["{}", ""]);
  });
});

test("a line that is no JSON among others is told once", async () => {
  for (const content of ['{"a":1}\n# x\nTypeError: x\n', '// exported\n{"a":1}\n']) {
    const { code, payloads, said } = await send("a.jsonl", content);
    expect({ code, payloads }).toEqual({ code: 0, payloads: content.trim().split("\n") });
    expect(said.match(/line [12] of .* is no JSON/g)).toHaveLength(1);
  }
});

test("what looks like one kind of file, and is sent as another, is told", async () => {
  const cells = 'id\tnote\n1\t"a\nb"\n2\t"c\nd"\n';
  const table = await send("a.txt", cells);
  expect(table.payloads).toHaveLength(5);
  expect(table.said.match(/line 2 of .* --format csv/g)).toHaveLength(1);
  expect((await send("a.txt", cells, "--format", "csv")).payloads).toHaveLength(3);
  expect((await send("a.log", '1 "GET /"\n5" disk\n,"a"\n')).said).not.toContain("--format");

  const array = await send("a.json", '[{"id":1},{"id":2}]\n');
  expect(array.payloads).toEqual(['[{"id":1},{"id":2}]']);
  expect(array.said).toContain("--format json sends each element");
  expect((await send("a.jsonl", '[{"id":1}]\n[{"id":2}]\n')).said).not.toContain("--format");
});

test("blanks in tab-separated columns are no separators", async () => {
  const content = "id\tname\tkey\n1\tZoë Müller\tk 1\n";
  expect((await send("a.tsv", content, "--key-from", "field:3")).keys).toEqual(["key", "k 1"]);
  expect((await send("a.txt", content, "--key-from", "field:3")).keys).toEqual(["key", "k 1"]);
  expect((await send("a.log", "2026-07-01 12:00\tINFO x\n", "--key-from", "field:3")).keys).toEqual(["INFO"]);
});

describe("CSV", () => {
  const byName = ["--header", "--key-from", "csv:customer"];

  test("a record with line ends in quotes is one message, as it is written", async () => {
    const { payloads, keys } = await send(
      "a.csv",
      'id,note,customer\r\n1,"a\r\nb, ""c""",c-7\r\n2,x,c-8\r\n',
      ...byName,
    );
    expect(payloads).toEqual(['1,"a\r\nb, ""c""",c-7', "2,x,c-8"]);
    expect(keys).toEqual(["c-7", "c-8"]);
  });

  test("rows that end with CR, and line ends of other kinds in quotes, as Excel for Mac saves them", async () => {
    const { payloads } = await send("a.csv", 'id,note\r1,"a\nb"\r2,x\r');
    expect(payloads).toEqual(["id,note", '1,"a\nb"', "2,x"]);
  });

  test.each<[string, string]>([
    ["semicolons, and decimal commas", "id;total;customer\n1;12,50;c-7\n2;3,00;c-8\n"],
    ["tabs, and blanks in columns", "id\tname\tcustomer\n1\tZoë Müller\tc-7\n2\t\tc-8\n"],
    ["bars", "id|customer\n1|c-7\n2|c-8\n"],
    ["Excel's line that names the separator", "sep=;\r\nid;a,b;customer\r\n1;2,3;c-7\r\n2;3,4;c-8\r\n"],
    ["prices with commas in every column", "customer;total, EUR\nc-7;12,50\nc-8;3,00\n"],
    ["quotes everywhere", '"id","customer"\n"1","c-7"\n"2","c-8"\n'],
    ["blanks behind separators", 'id, note, customer\n1, "a, b", c-7\n2, x, c-8\n'],
    ["a header in capitals", "ID,CUSTOMER \n1,c-7\n2,c-8\n"],
  ])("%s", async (_, content) => {
    expect(await send("a.csv", content, ...byName)).toMatchObject({ code: 0, keys: ["c-7", "c-8"] });
  });

  test("a .tsv file may be none", async () => {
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

  test("a title above the header is told, and left out if that is said", async () => {
    const content = "Orders of July\n\nid,customer\n1,c-7\n";
    const refused = await send("a.csv", content, ...byName);
    expect(refused).toMatchObject({ code: 1, payloads: [] });
    expect(refused.said).toMatch(/line 1 of .* has no column "customer", but "Orders of July"; --skip-lines/);
    expect(await send("a.csv", content, ...byName, "--skip-lines", "2")).toMatchObject({ code: 0, keys: ["c-7"] });
  });

  test("decimal commas in every line separate nothing, and it is told what does", async () => {
    const { keys, said } = await send("a.csv", "12,50;c-7;3,20\n1.234,00;c-8;-4,10\n", "--key-from", "csv:2");
    expect(keys).toEqual(["c-7", "c-8"]);
    expect(said).toMatch(/may be separated by ";" or ",": ";" it is, unless --separator/);
    const lists = await send("a.csv", "1,a;b\n2,c;d\n", "--key-from", "csv:2");
    expect(lists.keys).toEqual(["a;b", "c;d"]);
    expect(lists.said).toContain("--separator");
    expect((await send("a.csv", "id,tags\n1,a;b\n", "--header", "--key-from", "csv:tags")).said).not.toContain("--sep");
  });

  test('\\" in quotes, as Spark and MySQL write a quotation mark', async () => {
    const records = ['1,"Pipe 3\\"",5', "2,Valve,6", '3,"27\\", wide\\\\",7', '4,"a \\"b\\"\nc",8', '5,"\\"\\"",9'];
    for (const end of ["\n", "\r\n"]) {
      const content = [["id,customer,total", ...records].join(end), end].join("");
      const { code, payloads, keys, said } = await send("a.csv", content, ...byName);
      expect({ code, payloads }).toEqual({ code: 0, payloads: records });
      expect(keys).toEqual(['Pipe 3"', "Valve", '27", wide\\', 'a "b"\nc', '""']);
      expect(said.match(/line 2 of .* has \\" for a quotation mark/g)).toHaveLength(1);
    }
    const folders = 'id,customer,n\n1,"C:\\",5\n2,"D:\\a\\",6\n';
    expect((await send("a.csv", folders, ...byName)).keys).toEqual(["C:\\", "D:\\a\\"]);
    const first = 'id,customer,n\n1,"3\\", wide",5\n';
    expect((await send("a.csv", first, ...byName)).keys).toEqual(['3", wide']);
  });

  test("a lone quotation mark joins no lines", async () => {
    const { code, payloads, said } = await send("a.csv", 'id,name\n1,"Pipe\n2,"Screen"\n3,x\n');
    expect({ code, payloads }).toEqual({ code: 1, payloads: ["id,name"] });
    expect(said).toMatch(/^danube: line 2: .* closes in the middle of one, in line 3; --format lines/m);

    for (const separator of ["\t", "|"]) {
      const rows = [
        ["id", "customer", "n"],
        ["1", '"Pipe', "5"],
        ["2", '5" disk', '"'],
        ["3", '"a" b', "7"],
        ["4", '"a\nb"', "8"],
        ["5", "c", '"d'],
      ].map((row) => row.join(separator));
      const table = await send("a.txt", rows.join("\n"), ...byName);
      expect(table).toMatchObject({ code: 0, payloads: rows.slice(1) });
      expect(table.keys).toEqual(['"Pipe', '5" disk', '"a" b', "a\nb", "c"]);
    }
  });

  test("quotes that do not end are refused, with the line", async () => {
    const { code, payloads, said } = await send("a.csv", 'a,b\n1,"x\n2,y\n3,z\n');
    expect({ code, payloads }).toEqual({ code: 1, payloads: ["a,b"] });
    expect(said).toMatch(/^danube: line 2: .*--format lines/m);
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

  test("over several lines is no JSON Lines, and is told so; no topic is made", async () => {
    for (const content of [indented, "{\n}", '[{"id":1},\n{"id":2}]', '{"id":1},\n{"id":2}']) {
      const { code, payloads, said } = await send("a.json", content);
      expect({ code, payloads }).toEqual({ code: 1, payloads: [] });
      expect(said).toContain("--format json");
      expect(broker.topics().map(({ topic }) => topic)).not.toContain(`/default/files-${topics}-end`);
    }
  });

  test("of several values in a line, as AWS Firehose writes it, is not sent as one message", async () => {
    for (const content of ['{"id":1}{"id":"}{"}', '{"id":1} {"id":"}{"}\n', '{"id":1},{"id":"}{"}\n']) {
      const { code, payloads, said } = await send("a.json", content);
      expect({ code, payloads }).toEqual({ code: 1, payloads: [] });
      expect(said).toMatch(/^line 1 of .* has several values of JSON.*--format json/);
      expect(broker.topics().map(({ topic }) => topic)).not.toContain(`/default/files-${topics}-end`);
      expect((await send("a.json", content, "--format", "json")).payloads).toEqual(['{"id":1}', '{"id":"}{"}']);
      expect((await send("a.json", content, "--format", "lines")).payloads).toEqual([content.trimEnd()]);
    }
    for (const line of ['[12] {"id":1}', '{"id":1} done', "{id} {id}"]) {
      expect((await send("a.log", line)).payloads).toEqual([line]);
    }
  });

  test("--format json sends the elements of an array, their numbers as they are written", async () => {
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

  test("that is cut off, or none, is refused with its place", async () => {
    const cut = await send("a.json", '[{"a":1},{"a":', "--format", "json");
    expect(cut).toMatchObject({ code: 1, payloads: ['{"a":1}'] });
    expect(cut.said).toMatch(/^danube: value 2: the JSON ends before/m);
    const wrong = await send("a.json", '[{"a":1},{a:2},{"a":3}]', "--format", "json", "--keep-going");
    expect(wrong).toMatchObject({ code: 1, payloads: ['{"a":1}', '{"a":3}'] });
    expect(wrong.said).toMatch(/^danube: value 2: it is no JSON/m);
  });
});

describe("what danube consume --json wrote", () => {
  const head = '{"topic":"/default/a","offset":1,"time":"2026-12-23T13:00:30.037Z","producer":"p","attributes":{}';
  const lines = [`${head},"payload":"x"}`, `${head},"key":"k","payload":{"id":12345678901234567890, "a":[1]}}`];

  test("is sent as the messages that it was; options of the command come first", async () => {
    const text = `${lines.join("\n")}\n\n`;
    expect(await send("a.jsonl", text, "--format", "messages")).toMatchObject({
      payloads: ["x", '{"id":12345678901234567890, "a":[1]}'],
      keys: [undefined, "k"],
    });
    expect((await send("a.jsonl", text, "--format", "messages", "--key", "own")).keys).toEqual(["own", "own"]);
  });

  test("is told where it would be sent as it is", async () => {
    const { payloads, said } = await send("a.jsonl", lines.join("\n"));
    expect(payloads).toEqual(lines);
    expect(said).toContain("--format messages");
  });

  test.each([
    ["no JSON", "it is no message of danube consume --json: invalid JSON"],
    ["{}", "it has no payload"],
    ["null", "it has no payload"],
    ['{"key":5,"payload":"x"}', "its key is no text"],
    ['{"attributes":{"a":1},"payload":"x"}', "its attributes are not all text"],
  ])("%s is none", async (line, why) => {
    const { code, payloads, said } = await send("a.jsonl", `${line}\n`, "--format", "messages");
    expect({ code, payloads }).toEqual({ code: 1, payloads: [] });
    expect(said).toContain(why);
  });
});

test("--strip-key takes the column out of every message, also where --key-optional finds it empty", async () => {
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

test("files without text are told what they are, and what to do", async () => {
  const { code, payloads, said } = await send("a.log.zst", zstdCompressSync("a\nb\n"));
  expect({ code, payloads }).toEqual({ code: 1, payloads: [] });
  expect(said).toContain("zstd -dc");
  expect((await send("a.xlsx", Buffer.from("PK\x03\x04........"))).said).toContain("save the sheet as CSV");
});

test("--delimiter ends lines, also with several characters and NUL", async () => {
  expect((await send("a", "a\nb\0c\0", "--delimiter", "\\0")).payloads).toEqual(["a\nb", "c"]);
  expect((await send("a", "a||b|c||", "--delimiter", "||")).payloads).toEqual(["a", "b|c"]);
});

test("a failure says where to go on, and --from-line goes on there", async () => {
  const lines = ["a 1", "b 2", "c", "d 4"].join("\n");
  const first = await send("a.log", lines, "--key-from", "field:2");
  expect(first).toMatchObject({ code: 1, payloads: ["a 1", "b 2"] });
  expect(first.said).toMatch(/^danube: line 3: no key/m);
  expect(first.said).toContain(
    "line 3 failed, and none after it was tried: --from-line 3 goes on with it, --from-line 4",
  );
  expect((await send("a.log", lines, "--key-from", "field:2", "--from-line", "4")).payloads).toEqual(["d 4"]);
  const table = "id,customer\n1,a\n2,b\n";
  const rest = await send("a.csv", table, "--header", "--key-from", "csv:customer", "--from-line", "3");
  expect(rest).toMatchObject({ payloads: ["2,b"], keys: ["b"] });
});
