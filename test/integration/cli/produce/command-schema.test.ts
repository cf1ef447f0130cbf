import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { produce as command } from "../../../../src/cli/produce.ts";
import { UsageError } from "../../../../src/cli/usage.ts";
import { connect } from "../../../../src/entries/main.ts";
import { type EmbeddedBroker, startBroker } from "../../../../src/entries/testing.ts";
import { run } from "../../../support/command.ts";
import { rejection } from "../../../support/outcomes.ts";

let broker: EmbeddedBroker;
let folder: string;
let nameCount = 0;

beforeAll(async () => {
  broker = await startBroker();
  folder = await mkdtemp(join(tmpdir(), "danube-produce-schema-"));
});
afterAll(async () => {
  await broker.close();
  await rm(folder, { recursive: true });
});

const url = () => broker.urls[0] as string;
const newTopic = () => `/default/produce-schema-${++nameCount}-end`;
const newSubject = () => `subject_${++nameCount}_end`;
const produce = (topic: string, options: string[], lines: string[], environment?: Record<string, string>) =>
  run(["produce", topic, "--broker", url(), ...options], `${lines.join("\n")}\n`, environment);
const texts = (topic: string) => broker.messages(topic).map(({ text }) => text);
const file = async (content: object) => {
  const path = join(folder, `${Math.random()}.json`);
  await writeFile(path, JSON.stringify(content));
  return path;
};

describe("--key-from", () => {
  test("extracts the message key from each input line", async () => {
    const topic = newTopic();
    const lines = ['{"user":{"id":12345678901234567890}}', '{"user":{"id":"b"}}'];
    expect((await produce(topic, ["--key-from", "json:user.id"], lines)).code).toBe(0);
    expect(broker.messages(topic)).toMatchObject([
      { text: lines[0], key: "12345678901234567890" },
      { text: lines[1], key: "b" },
    ]);
  });

  test("sends lines with the same key to the same partition, in order", async () => {
    const topic = newTopic();
    const lines = Array.from({ length: 200 }, (_, i) => `${i % 7},${i}`);
    const options = ["--key-from", "csv:1", "--partitions", "3", "--order", "key"];
    expect((await produce(topic, options, lines)).code).toBe(0);
    const parts = [0, 1, 2].map((i) => texts(`${topic}-part-${i}`));
    expect(parts.flat().toSorted()).toEqual(lines.toSorted());
    for (let key = 0; key < 7; key++) {
      const keyLines = parts.map((part) => part.filter((line) => line.startsWith(`${key},`)));
      expect(keyLines.filter((found) => found.length > 0)).toEqual([
        lines.filter((line) => line.startsWith(`${key},`)),
      ]);
    }
  });

  test("stops at the first line that has no key", async () => {
    const topic = newTopic();
    const before = Array.from({ length: 300 }, (_, i) => `k ${i}`);
    const { code, stderr } = await produce(topic, ["--key-from", "field:2"], [...before, "nothing", "k after"]);
    expect(code).toBe(1);
    expect(stderr).toMatch(/^danube: line 301: cannot extract key with field:2: too few columns: found 1$/m);
    expect(stderr).toContain("300 messages");
    expect(stderr).toContain("; 1 line failed or canceled");
    expect(texts(topic)).toEqual(before);
  });

  test("continues after a line that has no key if --keep-going or --key-optional is set", async () => {
    const lines = ["k a", "none", "k b"];
    const topic = newTopic();
    const { code, stderr } = await produce(topic, ["--key-from", "field:2", "--keep-going"], lines);
    expect(code).toBe(1);
    expect(stderr).toContain("danube: line 2: cannot extract key");
    expect(texts(topic)).toEqual(["k a", "k b"]);

    const other = newTopic();
    const optional = await produce(other, ["--key-from", "field:2", "--key-optional", "-q"], lines);
    expect(optional).toEqual({ code: 0, stdout: "", stderr: "" });
    expect(broker.messages(other).map(({ key }) => key)).toEqual(["a", undefined, "b"]);
  });
});

describe("--schema", () => {
  test("registers the subject and sets the schema ID and version on messages", async () => {
    const [topic, subject] = [newTopic(), newSubject()];
    expect((await produce(topic, ["--schema", `text:${subject}`], ["é"])).code).toBe(0);
    const danube = connect(url());
    const { schemaId, type } = await danube.schemas.latest(subject);
    await danube.close();
    expect(type).toBe("string");
    expect(broker.messages(topic)).toMatchObject([{ text: "é", schemaId, schemaVersion: 1 }]);
  });

  test("reports the line numbers of invalid lines and publishes the valid lines", async () => {
    const topic = newTopic();
    const lines = ["1", "two", "", "-3", String(2n ** 63n)];
    const { code, stderr } = await produce(topic, ["--schema", `int64:${newSubject()}`, "--keep-going"], lines);
    expect(code).toBe(1);
    expect(stderr.match(/^danube: line \d+: SCHEMA_REJECTED: .*\(not-sent\)$/gm)).toHaveLength(3);
    expect(stderr).toMatch(/^danube: line 2: SCHEMA_REJECTED: .*expected an integer/m);
    expect(broker.messages(topic).map(({ text }) => text)).toEqual(["1", "-3"]);
  });

  test("validates JSON lines against the schema in --schema-file", async () => {
    const [topic, subject] = [newTopic(), newSubject()];
    const path = await file({ type: "object", properties: { id: { type: "integer" } }, required: ["id"] });
    const options = ["--schema", `json:${subject}`, "--schema-file", path];
    const lines = ['{"id": 12345678901234567890}', '{"id":"x"}', '{"id":2}'];
    const { code, stderr } = await produce(topic, options, lines);
    expect(code).toBe(1);
    expect(stderr).toMatch(/^danube: line 2: SCHEMA_REJECTED: .*integer/m);
    expect(texts(topic)).toEqual([lines[0]]);

    // A changed definition is registered, as version 2, only with --register evolve.
    const changed = await file({ type: "object", properties: { id: { type: "integer" } } });
    const other = ["--schema", `json:${subject}`, "--schema-file", changed];
    const equivalent = await produce(topic, other, ['{"id":3}']);
    expect(equivalent).toMatchObject({
      code: 0,
      stderr: expect.stringContaining("does not match any registered version"),
    });
    const danube = connect(url());
    await danube.schemas.setCompatibility(subject, "none");
    await danube.close();
    expect((await produce(topic, [...other, "--register", "evolve"], ['{"id":4}'])).code).toBe(0);

    // Without --schema-file, lines are validated against the selected version.
    const first = ["--schema", `json:${subject}`, "--schema-version", "1"];
    expect((await produce(topic, first, ['{"id":5}'])).code).toBe(0);
    expect(await produce(topic, first, ["{}"])).toMatchObject({ code: 1, stderr: expect.stringContaining("id") });
    expect(broker.messages(topic).map(({ schemaVersion }) => schemaVersion)).toEqual([1, 1, 2, 1]);
  });

  test("accepts plain JSON and Avro JSON for an Avro schema", async () => {
    const topic = newTopic();
    const path = await file({ type: "record", name: "R", fields: [{ name: "id", type: ["null", "long"] }] });
    const options = ["--schema", `avro:${newSubject()}`, "--schema-file", path, "--avro-encoding", "datum"];
    const { code, stderr } = await produce(topic, options, ['{"id":1}', '{"id":{"long":2}}', '{"id":"x"}']);
    expect(code).toBe(1);
    expect(stderr).toMatch(/^danube: line 3: SCHEMA_REJECTED: .*id must be .*, received string/m);
    expect(broker.messages(topic).map(({ payload }) => [...payload])).toEqual([
      [2, 2],
      [2, 4],
    ]);
  });

  test("exits before sending when the subject, type or version does not match the registry", async () => {
    const [topic, subject] = [newTopic(), newSubject()];
    const missing = await produce(topic, ["--schema", `text:${subject}`, "--register", "none"], ["x"]);
    expect(missing).toMatchObject({ code: 1, stderr: expect.stringMatching(/^danube: SCHEMA_NOT_FOUND: /) });
    await produce(newTopic(), ["--schema", `text:${subject}`], ["x"]);
    const other = await produce(topic, ["--schema", `int64:${subject}`], ["1"]);
    expect(other).toMatchObject({ code: 1, stderr: expect.stringMatching(/^danube: SCHEMA_MISMATCH: /) });
    const newer = await produce(topic, ["--schema", `text:${subject}`, "--schema-version", "min:2"], ["x"]);
    expect(newer).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/^danube: SCHEMA_NOT_FOUND: .*version 2 or later/),
    });
    expect(texts(topic)).toEqual([]);
  });

  test("reports the line number when the broker rejects an invalid payload", async () => {
    const [topic, subject] = [newTopic(), newSubject()];
    await produce(topic, ["--schema", `text:${subject}`], ["x"]);
    const end = broker.fault({ rpc: "SendMessage", code: 3, message: "schema validation failed: no" });
    const { code, stderr } = await produce(topic, ["--schema", `text:${subject}`, "-q"], ["x"]);
    end();
    expect(code).toBe(1);
    expect(stderr).toMatch(/^danube: line 1: SCHEMA_REJECTED: .*\(rejected\)\n$/);
  });

  test("requires optional dependencies only for Avro encoding and JSON Schema validation", async () => {
    const hook = `import { registerHooks } from "node:module";
      registerHooks({ resolve(name, context, next) {
        if (name === "avsc" || name.startsWith("@cfworker/")) {
          throw Object.assign(new Error("not installed"), { code: "ERR_MODULE_NOT_FOUND" });
        }
        return next(name, context);
      } });`;
    const hookEnv = { NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(hook)}` };
    const avro = ["--schema", "avro:s", "--schema-file", await file({ type: "string" })];
    expect(await produce(newTopic(), avro, ['"x"'], hookEnv)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining("npm install avsc"),
    });
    const json = ["--schema", `json:${newSubject()}`];
    expect(await produce(newTopic(), [...json, "--schema-file", await file({})], ["1"], hookEnv)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining("npm install @cfworker/json-schema"),
    });
    expect((await produce(newTopic(), json, ["1"], hookEnv)).code).toBe(0);
  });
});

describe("usage errors", () => {
  test.each<[string, string[], string]>([
    ["both --key and --key-from", ["--key", "k", "--key-from", "field:1"], "mutually exclusive"],
    ["an invalid --key-from", ["--key-from", "column:1"], "--key-from"],
    ["--key-optional without --key-from", ["--key-optional"], "--key-from"],
    ["an invalid --schema", ["--schema", "orders"], "--schema"],
    ["an unregistered Avro subject without --schema-file", ["--schema", "avro:orders"], "--schema-file"],
    ["--schema-file without --schema", ["--schema-file", "f.json"], "--schema"],
  ])("rejects %s", async (_, options, text) => {
    const error = await rejection(command.run(["/default/wrong", "--broker", url(), ...options]));
    expect(error).toBeInstanceOf(UsageError);
    expect((error as Error).message).toContain(text);
  });

  test("exits 2 and suggests produce --help", async () => {
    const { code, stdout, stderr } = await produce(newTopic(), ["--key-from", "json:"], ["x"]);
    expect({ code, stdout }).toEqual({ code: 2, stdout: "" });
    expect(stderr).toMatch(/^danube: --key-from json: .*\nRun `danube-js produce --help` for usage/);
  });
});

test("refuses a --schema-file whose every line the registered version would reject", async () => {
  const [topic, subject] = [newTopic(), newSubject()];
  const optionsFor = async (type: string) => ["--schema", `json:${subject}`, "--schema-file", await file({ type })];
  expect((await produce(topic, await optionsFor("number"), ["1"])).code).toBe(0);
  const { code, stderr } = await produce(topic, await optionsFor("string"), ['"2"']);
  expect(stderr).toContain("would reject every message of this producer (written as string, read as number)");
  expect([code, texts(topic)]).toEqual([1, ["1"]]);
});
