import { gzipSync } from "node:zlib";
import { expect, test, vi } from "vitest";
import { run } from "../../../support/command.ts";
import { createFixture } from "../../../support/fixture.ts";
import { folderWith } from "../../../support/folder.ts";

vi.setConfig({ testTimeout: 60_000 });
const at = "2026-12-01T10:00:00Z";
const files = {
  "a.csv": `id,total,paid,at,tags\n007,12.5,TRUE,${at},"[""x""]"\n`,
  "b.csv.gz": gzipSync(`paid;id;total;at;tags;\r\n1;"a\nb";-,5;${at};;\r\n`),
  json: {
    properties: {
      id: { type: "string" },
      total: { $ref: "#/$defs/n" },
      paid: { type: "boolean" },
      tags: { type: "array" },
    },
    $defs: { n: { type: "number" } },
  },
  avro: {
    type: "record",
    name: "Order",
    fields: Object.entries({
      id: "string",
      total: "double",
      paid: "boolean",
      at: { type: "long", logicalType: "timestamp-millis" },
      tags: ["null", { type: "array", items: "string" }],
    }).map(([name, type]) => ({ name, type })),
  },
};

async function produce(line: string, extraFiles = {}) {
  const { broker } = await createFixture();
  const folder = folderWith({ ...files, ...extraFiles });
  const danube = (commandLine: string) => run(commandLine.split(" "), "", { DANUBE_URL: broker.adminUrl }, folder);
  const consume = (options = "") => danube(`consume /default/t --from beginning --until-end ${options}`.trim());
  return { broker, consume, ...(await danube(`produce /default/t -r ${line}`)) };
}

test.each(["json", "avro"])("converts multiple CSV files with headers to %s messages", async (kind) => {
  const produced = await produce(`a.csv b.csv.gz --header --schema ${kind}:s --schema-file ${kind}`);
  expect(produced.code, produced.stderr).toBe(0);
  const { stdout, stderr, code } = await produced.consume(`--schema ${kind}:s`);
  expect(code, stderr).toBe(0);
  const received = stdout
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line));
  expect(received).toMatchObject([
    { id: "007", total: 12.5, paid: true },
    { id: "a\nb", total: -0.5, paid: true },
  ]);
  expect([new Date(received[0].at), JSON.stringify(received[0].tags)]).toEqual([
    new Date(at),
    expect.stringContaining('["x"]'),
  ]);
});

test.each([
  ["id;total\n1;1,250", 'column "total": the comma may be a decimal or a thousands separator'],
  ["id,total\n1,12,5", "column 3 has no name"],
  ["id,total\n1", "too few columns: the header has 2, the record has 1"],
  ["id,id\n1,2", 'duplicate column "id"'],
])("stops at the invalid CSV file %j without reading the next file", async (text, reason) => {
  const { broker, code, stderr } = await produce("c.csv a.csv --header --schema json:s --schema-file json", {
    "c.csv": text,
  });
  expect([code, broker.messages("/default/t"), stderr]).toEqual([
    1,
    [],
    expect.stringMatching(new RegExp(`${reason}.*files not sent: a.csv`, "s")),
  ]);
});

test("fails on a truncated gzip file", async () => {
  expect(await produce("c.gz", { "c.gz": gzipSync("a\nb\n").subarray(0, -6) })).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("truncated"),
  });
});

test("ignores header case and spaces after separators", async () => {
  const { consume } = await produce("c.csv --header --schema json:s --schema-file json", {
    "c.csv": "Total, ID\n1, a",
  });
  const { stdout } = await consume();
  expect(JSON.parse(stdout)).toEqual({ total: 1, id: "a" });
});

test("rejects a spreadsheet serial day number as an Avro date", async () => {
  const { broker, code, stderr } = await produce("c.csv --header --schema avro:s --schema-file day", {
    "c.csv": "id,day\na,2026-03-04\nb,46085",
    day: {
      type: "record",
      name: "Day",
      fields: [
        { name: "id", type: "string" },
        { name: "day", type: { type: "int", logicalType: "date" } },
      ],
    },
  });
  expect([code, broker.messages("/default/t").length, stderr]).toEqual([1, 1, expect.stringContaining("line 3")]);
});

test("publishes an Avro message whose JSON exceeds the message size limit", async () => {
  const { broker, code, stderr } = await produce("c.jsonl --schema avro:s --schema-file blob --avro-encoding datum", {
    // JSON has six characters for each of these bytes.
    "c.jsonl": { data: "\0".repeat(1_000_000) },
    blob: { type: "record", name: "Blob", fields: [{ name: "data", type: "bytes" }] },
  });
  expect([code, broker.messages("/default/t")[0]?.payload.length], stderr).toEqual([0, 1_000_003]);
});

test.each(["json", "avro"])("--decimal sets the number format for a %s schema", async (kind) => {
  const { consume } = await produce(`c.csv --header --decimal comma --schema ${kind}:s --schema-file ${kind}`, {
    "c.csv": `id;total;paid;at\na;2.000;1;${at}`,
  });
  expect(JSON.parse((await consume(`--schema ${kind}:s`)).stdout).total).toBe(2000);
});

test("rejects --decimal if records are sent unchanged", async () => {
  expect(await produce("a.csv --header --decimal comma")).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("--decimal requires"),
  });
});

test("prints Avro decimals as amounts, or with --avro-decimals bytes as bytes", async () => {
  const { consume } = await produce("c.csv --header --schema avro:s --schema-file money", {
    "c.csv": "Total\n125.94\n167.06",
    money: {
      type: "record",
      name: "R",
      fields: [{ name: "total", type: { type: "bytes", logicalType: "decimal", precision: 9, scale: 2 } }],
    },
  });
  expect((await consume("--schema topic")).stdout).toBe('{"total":"125.94"}\n{"total":"167.06"}\n');
  expect((await consume("--schema topic --avro-decimals bytes")).stdout).toBe('{"total":"12"}\n{"total":"AB"}\n');
  const dump = (await consume("--schema topic --avro-decimals bytes --json")).stdout.trim().split("\n");
  expect(dump.map((line) => JSON.parse(line).payload.total)).toEqual(["125.94", "AB"]);
});

test("prints Avro dates as strings, or with --avro-times number as numbers", async () => {
  const { consume } = await produce("c.jsonl --schema avro:s --schema-file due", {
    "c.jsonl": { day: "2026-07-01" },
    due: { type: "record", name: "R", fields: [{ name: "day", type: { type: "int", logicalType: "date" } }] },
  });
  expect((await consume("--schema topic")).stdout).toBe('{"day":"2026-07-01"}\n');
  expect((await consume("--schema topic --avro-times number")).stdout).toBe('{"day":20635}\n');
  expect(await consume("--avro-times number")).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("--avro-times requires --schema"),
  });
});

test("rejects --avro-decimals bytes for CSV", async () => {
  const { code, stderr } = await produce("a.csv --header --schema avro:s --schema-file avro --avro-decimals bytes");
  expect([code, stderr]).toEqual([2, expect.stringContaining("requires JSON input")]);
});

test("the resume hint specifies the last file if that one fails", async () => {
  const { stderr } = await produce("a.csv c.csv --header --schema json:s --schema-file json", {
    "c.csv": "id,total\n1",
  });
  expect(stderr).toContain("to resume, start with c.csv");
});

test("a later file that cannot be opened is listed as not sent", async () => {
  const { code, stderr } = await produce("a.csv . --header");
  expect([code, stderr]).toEqual([1, expect.stringContaining("files not sent: .")]);
});

test("a resumed copy that fails on its first schema does not suggest an earlier line", async () => {
  const schema = { subject: "s", type: "avro", fingerprint: "sha256:0", definition: "invalid" };
  const dump = `${'{"payload":"plain"}\n'.repeat(3)}${JSON.stringify({ payload: "1", schema })}\n`;
  const { code, stderr } = await produce("dump --json --from-line 4", { dump });
  expect([code, /--from-line (\d+)/.exec(stderr)?.[1]]).toEqual([1, "4"]);
});

test.each([
  ["25/11/2569", 1],
  ["1405/09/04", 1],
  ["25/11/2026", 0],
])("the date %s causes %i warning(s) about its calendar", async (date, count) => {
  const { code, stderr } = await produce("c.csv --header --schema json:s --schema-file dates", {
    "c.csv": `id,day\n1,${date}\n2,${date}\n`,
    dates: { properties: { day: { type: "string", format: "date" } } },
  });
  expect([code, stderr.split("read as Gregorian").length - 1]).toEqual([0, count]);
});

test.each(["\n", "\r\n", "\r"])("--skip-lines applies to JSON with the line ending %j", async (end) => {
  const { broker, code } = await produce("d --format json --skip-lines 2", {
    d: ["Export", "2026", "[1,", "2]"].join(end),
  });
  expect([code, broker.messages("/default/t").map(({ text }) => text)]).toEqual([0, ["1", "2"]]);
});
