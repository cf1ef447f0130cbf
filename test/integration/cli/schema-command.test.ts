import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { Command } from "../../../src/cli/command.ts";
import { schema as group } from "../../../src/cli/schema.ts";
import { UsageError } from "../../../src/cli/usage.ts";
import { connect, type Danube, json } from "../../../src/entries/main.ts";
import { type EmbeddedBroker, startBroker } from "../../../src/entries/testing.ts";
import { run, start } from "../../support/command.ts";
import { rejection } from "../../support/outcomes.ts";
import { refusingPort } from "../../support/refusing-port.ts";
import { expectDeployments, schemaChanges } from "../../support/schema-changes.ts";

let broker: EmbeddedBroker;
let danube: Danube;
let folder: string;
let subjects = 0;

beforeAll(async () => {
  broker = await startBroker();
  danube = connect(broker.urls[0] as string);
  folder = await mkdtemp(join(tmpdir(), "danube-schema-command-"));
});
afterAll(async () => {
  await danube.close();
  await broker.close();
  await rm(folder, { recursive: true });
});

const newSubject = () => `subject_${++subjects}_end`;
const url = () => broker.urls[0] as string;
const schema = (args: string[], input?: string | Uint8Array) => run(["schema", ...args, "--broker", url()], input);
/** Runs a command in this process, for failures that occur before any output. */
const failure = ([command = "", ...args]: string[]) =>
  rejection((group.commands[command] as Command).run([...args, "--broker", url()]));
const file = async (content: string) => {
  const path = join(folder, `${Math.random()}.json`);
  await writeFile(path, content);
  return path;
};

const record = (...fields: string[]) =>
  JSON.stringify({ type: "record", name: "R", fields: fields.map((name) => ({ name, type: "long" })) });

/** Registers a subject with these versions, even if incompatible, then restores the default compatibility mode. */
async function subjectWith(...definitions: string[]): Promise<string> {
  const subject = newSubject();
  for (const definition of definitions) {
    await danube.schemas.register(subject, { type: "avro", definition });
    await danube.schemas.setCompatibility(subject, "none");
  }
  await danube.schemas.setCompatibility(subject, "backward");
  return subject;
}

describe("register", () => {
  test("registers a file with a description, author and tags", async () => {
    const subject = newSubject();
    const path = await file(record("a"));
    const metadataArgs = ["--description", "as first seen", "--created-by", "me", "--tag", "x", "--tag", "y"];
    const { code, stdout, stderr } = await schema(["register", subject, path, "--type", "avro", ...metadataArgs]);
    expect({ code, stderr }).toEqual({ code: 0, stderr: "" });
    expect(stdout).toMatch(new RegExp(`^${subject}: version 1 \\(new\\), schema id \\d+\n$`));

    const expected = { type: "avro", definition: record("a"), description: "as first seen", createdBy: "me" };
    expect(await danube.schemas.latest(subject)).toMatchObject({ ...expected, tags: ["x", "y"] });
  });

  test("does not add a version for a definition that is already registered", async () => {
    const subject = await subjectWith(record("a", "b"));
    const reregistered = await schema(["register", subject, "-", "--type", "avro"], record("a", "b"));
    expect(reregistered.stdout).toContain(`${subject}: version 1 (already registered)`);
    const second = await schema(["register", subject, "--type", "avro", "--json"], record("a"));
    expect(JSON.parse(second.stdout)).toMatchObject({ subject, version: 2, isNewVersion: true });
  });

  test("does not read standard input for a schema type that needs no definition", async () => {
    const { child, ended } = start(["schema", "register", newSubject(), "--type", "string", "--broker", url()]);
    const { code, stdout } = await ended;
    child.stdin.end();
    expect({ code, stdout }).toEqual({ code: 0, stdout: expect.stringContaining("version 1 (new)") });
  });

  test("exits 1 for an incompatible definition", async () => {
    const subject = await subjectWith(record("a"));
    const { code, stdout, stderr } = await schema(["register", subject, "--type", "avro"], record("a", "b"));
    expect({ code, stdout }).toEqual({ code: 1, stdout: "" });
    expect(stderr).toMatch(/^danube: SCHEMA_INCOMPATIBLE: /);
  });

  test("exits 1 for an invalid definition", async () => {
    const { code, stderr } = await schema(["register", newSubject(), "--type", "avro"], '{"type":"recrd"}');
    expect(code).toBe(1);
    expect(stderr).toMatch(/^danube: SCHEMA_REJECTED: /);
  });

  test.each<[string, string | Uint8Array, string]>([
    ["empty lines", "\n\n", "standard input is empty"],
    ["invalid UTF-8", Uint8Array.of(0x22, 0xff, 0x22), "standard input is not valid UTF-8"],
  ])("registers nothing when standard input contains only %s", async (_, input, text) => {
    const before = broker.calls("RegisterSchema");
    const { code, stderr } = await schema(["register", newSubject(), "--type", "json_schema"], input);
    expect({ code, stderr }).toEqual({ code: 1, stderr: `danube: ${text}\n` });
    expect(broker.calls("RegisterSchema")).toBe(before);
  });

  test.each(["missing.json", "."])("reports the path of an unreadable file: %s", async (name) => {
    const error = await failure(["register", newSubject(), join(folder, name), "--type", "avro"]);
    expect(error).not.toBeInstanceOf(UsageError);
    expect((error as Error).message).toContain(join(folder, name));
  });
});

describe("latest and get", () => {
  const spaced = ' {"type":"record", "name":"R",\n "fields":[]}\n\n';

  test("writes only the definition to standard output, byte for byte", async () => {
    const subject = await subjectWith(spaced);
    const { code, stdout, stderr } = await schema(["latest", subject]);
    expect({ code, stdout }).toEqual({ code: 0, stdout: spaced });
    expect(stderr).toMatch(
      new RegExp(`^${subject}: version 1, avro, schema id \\d+, compatibility backward\nregistered 2`),
    );
  });

  test("prints the requested schema version if that version exists", async () => {
    const subject = await subjectWith(record("a"), record("b"));
    expect(await schema(["get", subject, "1"])).toMatchObject({ code: 0, stdout: record("a") });
    const message = `version 7 of ${subject} not found; the latest is 2`;
    expect(await failure(["get", subject, "7"])).toMatchObject({ code: "SCHEMA_NOT_FOUND", message });
  });

  test("prints the description and tags on one line each, without control characters", async () => {
    const subject = newSubject();
    await danube.schemas.register(subject, { type: "string", description: "two\nlines\x1b[2J", tags: ["x", "y"] });
    const { stdout, stderr } = await schema(["latest", subject]);
    expect(stdout).toBe("");
    expect(stderr.split("\n").slice(2)).toEqual(["two lines [2J", "tags: x, y", ""]);
  });

  test("--json prints the definition and all metadata", async () => {
    const subject = await subjectWith(spaced);
    const { stdout, stderr } = await schema(["latest", subject, "--json"]);
    expect(stderr).toBe("");
    expect(JSON.parse(stdout)).toEqual({
      ...(await danube.schemas.latest(subject)),
      schemaId: expect.stringMatching(/^\d+$/),
    });
  });
});

describe("topic", () => {
  test("prints the schema of a topic", async () => {
    const subject = newSubject();
    const topic = `/default/${subject}`;
    await danube.createProducer({ topic, schema: json(subject, { schema: { type: "object" } }) });
    const { code, stdout, stderr } = await schema(["topic", topic]);
    expect({ code, stdout, stderr }).toEqual({
      code: 0,
      stdout: '{"type":"object"}',
      stderr: `${subject}: json_schema\n`,
    });
    const asJson = await schema(["topic", topic, "--json"]);
    expect(JSON.parse(asJson.stdout)).toEqual({ subject, type: "json_schema", definition: '{"type":"object"}' });
  });

  test("fails if the topic does not exist or has no schema", async () => {
    await danube.createProducer({ topic: "/default/without" });
    expect(await failure(["topic", "/default/without"])).toMatchObject({ code: "SCHEMA_NOT_FOUND" });
    expect(await failure(["topic", "/default/no_such"])).toMatchObject({ code: "TOPIC_NOT_FOUND" });
  });
});

describe("versions and subjects", () => {
  test("lists versions as a table and as JSON", async () => {
    const subject = await subjectWith(record("a"), record("b"));
    const { code, stdout } = await schema(["versions", subject]);
    expect(code).toBe(0);
    const [headings, ...rows] = stdout.trimEnd().split("\n");
    expect(headings?.split(/\s+/)).toEqual(["VERSION", "REGISTERED", "BY", "FINGERPRINT", "DESCRIPTION"]);
    expect(rows.map((row) => row.split(/\s+/).slice(0, 3))).toEqual([
      ["1", expect.stringMatching(/^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ$/), "danube-js"],
      ["2", expect.stringMatching(/Z$/), "danube-js"],
    ]);
    const asJson = JSON.parse((await schema(["versions", subject, "--json"])).stdout) as { version: number }[];
    expect(asJson).toMatchObject([
      { version: 1, schemaId: expect.any(String) },
      { version: 2, schemaId: expect.any(String) },
    ]);
  });

  test("lists subjects as a table and as JSON", async () => {
    const subject = await subjectWith(record("a"));
    const { code, stdout } = await schema(["subjects"]);
    expect(code).toBe(0);
    expect(stdout).toMatch(/^SUBJECT +TYPE +LATEST +COMPATIBILITY +SCHEMA ID +TAGS\n/);
    expect(stdout).toMatch(new RegExp(`^${subject} +avro +1 +backward +\\d+$`, "m"));
    const asJson = JSON.parse((await schema(["subjects", "--json"])).stdout) as { subject: string }[];
    expect(asJson).toContainEqual(expect.objectContaining({ subject, type: "avro", latestVersion: 1 }));
  });
});

describe("check", () => {
  test("exits 0 for a compatible definition and registers nothing", async () => {
    const subject = await subjectWith(record("a", "b"));
    const ended = await schema(["check", subject, "--type", "avro"], record("a"));
    expect(ended).toEqual({ code: 0, stdout: `${subject}: compatible\n`, stderr: "" });
    expect(await danube.schemas.versions(subject)).toHaveLength(1);
  });

  test("exits 1 and explains why a definition is incompatible", async () => {
    const subject = await subjectWith(record("a"));
    const path = await file(record("a", "b"));
    const { code, stdout, stderr } = await schema(["check", subject, path, "--type", "avro"]);
    expect({ code, stderr }).toEqual({ code: 1, stderr: "" });
    expect(stdout).toMatch(new RegExp(`^${subject}: not compatible\n {2}\\S.*\n`));

    const asJson = await schema(["check", subject, path, "--type", "avro", "--json"]);
    expect(asJson.code).toBe(1);
    expect(JSON.parse(asJson.stdout)).toEqual({ subject, compatible: false, errors: [expect.any(String)] });

    const unchecked = await schema(["check", subject, path, "--type", "avro", "--compatibility", "none"]);
    expect(unchecked).toMatchObject({ code: 0, stdout: `${subject}: compatible\n` });
  });
});

/** Brokers do not compare what a reference under `allOf` points to. */
const hidden = (definition: object) => JSON.stringify({ allOf: [{ $ref: "#/$defs/a" }], $defs: { a: definition } });
const withType = (type: string) => hidden({ properties: { a: { type } } });

describe("check: incompatibilities that brokers miss", () => {
  const header = "danube: the broker's check does not cover these possible incompatibilities:\n  ";

  test("fails if an Avro field type is incompatible with earlier versions", async () => {
    const subject = await subjectWith(record("a"), record("a", "b"), record("b"));
    const path = await file(record("a").replace('"long"', '"string","default":""'));
    const warning = "messages of versions 1, 2: a: written as long, read as string";
    const args = ["check", subject, path, "--type", "avro"];
    const ended = await schema([...args, "--no-strict"]);
    expect(ended).toEqual({ code: 0, stdout: `${subject}: compatible\n`, stderr: `${header}${warning}\n` });

    expect(await schema(args)).toEqual({
      code: 1,
      stdout: `${subject}: not compatible\n  ${warning}\n`,
      stderr: expect.stringContaining("pass --no-strict"),
    });

    const strict = await schema([...args, "--strict", "--json"]);
    expect({ ...strict, stdout: JSON.parse(strict.stdout) }).toEqual({
      code: 1,
      stdout: { subject, compatible: false, errors: [warning] },
      stderr: "",
    });
  });

  test("with --no-strict, warns about a change of a JSON Schema", async () => {
    const subject = newSubject();
    await schema(["register", subject, "--type", "json"], withType("string"));
    const { code, stderr } = await schema(["check", subject, "--type", "json", "--no-strict"], withType("null"));
    const warning = "messages of version 1: a: written as string, read as null";
    expect({ code, stderr }).toEqual({ code: 0, stderr: `${header}${warning}\n` });
  });

  test("does not call a definition compatible that it cannot compare", async () => {
    // Brokers accept an empty union, but avsc does not.
    const subject = await subjectWith(record("a").replace('"long"', "[]"));
    const result = await schema(["check", subject, "--type", "avro"], record());
    expect(result).toMatchObject({ code: 1, stdout: `${subject}: compatibility unknown\n` });
  });

  test("refuses a tuple that is closed, although an upgrade of Zod looks the same", async () => {
    const subject = newSubject();
    const definition = (limits = {}) =>
      hidden({ properties: { point: { type: "array", prefixItems: [{ type: "number" }], ...limits } } });
    await schema(["register", subject, "--type", "json"], definition());
    const closed = definition({ items: false, minItems: 1 });
    const { code, stdout } = await schema(["check", subject, "--type", "json"], closed);
    expect({ code, stdout }).toEqual({ code: 1, stdout: expect.stringContaining("messages of version 1: point") });
  });

  test("lists the incompatible fields when the broker rejects an Avro schema", async () => {
    const subject = await subjectWith(record("a"));
    const path = await file(record("a", "b"));
    const field = "messages of version 1: b: missing from the writer schema and has no default";
    expect((await schema(["check", subject, path, "--type", "avro"])).stdout).toContain(`(${field})`);
    const rejected = await schema(["register", subject, path, "--type", "avro"]);
    expect(rejected.stderr).toMatch(/^danube: SCHEMA_INCOMPATIBLE: /);
    expect(rejected.stderr).toContain(`(${field})`);
  });
});

// The unit tests of `registerSchema` have every row.
const oneOfEach = Object.values(Object.groupBy(schemaChanges, ({ format, kind }) => `${format} ${kind}`)).flatMap(
  (rows = []) => rows.filter(({ format }) => format !== "Valibot").slice(0, 1),
);

test.each(oneOfEach)("register with $format, $name: $kind", (change) =>
  expectDeployments(change, danube.schemas, async ({ subject = "", type = "", definition }) => {
    const args = ["register", subject, "--type", type.replace("_schema", "")];
    const { code, stderr } = await schema(args, definition);
    expect(code).toBe(stderr ? 1 : 0);
    return stderr || undefined;
  }),
);

test.each([
  ["a lossy promotion", record("a").replace("long", "double"), "cannot tell"],
  ["an edit that brokers ignore", record("a").replace('"long"', '{"type":"long","unit":"ms"}'), "cannot start"],
])("register warns of %s", async (_, definition, warning) => {
  const result = await schema(["register", await subjectWith(record("a")), "--type", "avro"], definition);
  expect(result).toMatchObject({ code: 0, stderr: expect.stringMatching(`^danube: SCHEMA_IGNORED: .*${warning}`) });
});

test("check passes a rollback that the broker's check rejects, unless a mode is given", async () => {
  const subject = await subjectWith(record("a", "b"), record("a"));
  const args = ["check", subject, "--type", "avro"];
  expect(await schema(args, record("a", "b"))).toEqual({ code: 0, stdout: `${subject}: compatible\n`, stderr: "" });
  expect(await schema([...args, "--compatibility", "backward"], record("a", "b"))).toMatchObject({ code: 1 });
});

test("register needs --no-strict for a breaking change, and check passes a rollback", async () => {
  const subject = newSubject();
  const run = (command: string, input: string, ...options: string[]) =>
    schema([command, subject, "--type", "json", ...options], input);
  await run("register", withType("string"));
  expect(await run("register", withType("number"))).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("pass --no-strict"),
  });
  expect((await run("register", withType("number"), "--no-strict")).stdout).toContain("version 2 (new)");
  expect(await run("check", withType("string"))).toMatchObject({ code: 0, stderr: "" });
});

test.each([
  ["schema", "register", "s", "--type", "protobuf"],
  ["schema", "check", "s", "order.proto"],
  ["produce", "/default/orders", "--schema", "protobuf:s", "-m", "{}"],
  ["consume", "/default/orders", "--schema", "protobuf:s"],
])("%s %s refuses a Protobuf schema, and recommends buf", async (...args) => {
  expect(await run([...args, "--broker", broker.urls.join()])).toMatchObject({
    code: 2,
    stderr: expect.stringMatching(/no Protobuf type.*buf breaking/),
  });
});

describe("delete", () => {
  test("requires --yes to delete a version in non-interactive mode", async () => {
    const subject = await subjectWith(record("a"), record("b"));
    const unconfirmed = await schema(["delete", subject, "1"]);
    expect(unconfirmed).toMatchObject({ code: 2, stdout: "" });
    expect(unconfirmed.stderr).toContain(`deletes version 1 of ${subject}`);
    expect(await danube.schemas.versions(subject)).toHaveLength(2);

    expect(await schema(["delete", subject, "1", "--yes"])).toEqual({
      code: 0,
      stdout: `${subject}: version 1 deleted\n`,
      stderr: "",
    });
    expect(await danube.schemas.versions(subject)).toMatchObject([{ version: 2 }]);
    const message = `version 1 of ${subject} not found; available versions: 2`;
    expect(await failure(["delete", subject, "1", "--yes"])).toMatchObject({ code: "SCHEMA_NOT_FOUND", message });
  });

  test("registers a deleted definition as a new version, and still prints the deleted one", async () => {
    const subject = await subjectWith(record("a"));
    await danube.schemas.delete(subject, 1);
    const result = await schema(["register", subject, "--type", "avro"], record("a"));
    expect(result).toEqual({ code: 0, stdout: expect.stringContaining("version 2 (new)"), stderr: "" });
    expect(await schema(["get", subject, "1"])).toMatchObject({ code: 0, stdout: record("a") });
  });

  test("delete-subject requires --yes, and keeps the definitions for stored messages", async () => {
    const subject = await subjectWith(record("a"), record("b"));
    const { schemaId } = await danube.schemas.latest(subject);
    const unconfirmed = await schema(["delete-subject", subject]);
    expect(unconfirmed).toEqual({ code: 2, stdout: "", stderr: expect.stringContaining(`all versions of ${subject}`) });
    expect(await danube.schemas.versions(subject)).toHaveLength(2);

    const confirmed = await schema(["delete-subject", subject, "--yes"]);
    expect(confirmed).toEqual({ code: 0, stdout: `${subject}: deleted\n`, stderr: "" });
    expect(await danube.schemas.versions(subject)).toEqual([]);
    expect(await danube.schemas.get(schemaId, 1)).toMatchObject({ definition: record("a") });
    expect(await failure(["delete-subject", subject, "--yes"])).toMatchObject({ code: "SCHEMA_NOT_FOUND" });
  });
});

test("schema attach and schema policy update only the specified topic settings", async () => {
  const subject = await subjectWith(record("a"));
  const topic = `/default/${subject}`;
  await danube.createProducer({ topic });
  const outputOf = async (...args: string[]) => {
    const { code, stdout, stderr } = await schema(args);
    expect(code).toBe(0);
    return [stdout, stderr];
  };
  expect(await outputOf("policy", topic)).toEqual([
    `${topic}: no subject, policy none, payloads are not validated\n`,
    "",
  ]);
  const attached = `${topic}: ${subject}, policy enforce, payloads are not validated\n`;
  expect(await outputOf("attach", topic, subject, "--policy", "enforce")).toEqual([attached, ""]);
  await expect((await danube.createProducer({ topic })).send("x")).rejects.toMatchObject({ code: "SCHEMA_REJECTED" });

  expect(await outputOf("policy", topic, "--payload-validation", "on")).toEqual([
    `${topic}: ${subject}, policy enforce, payloads are validated\n`,
    "",
  ]);
  const [asJson = ""] = await outputOf("policy", topic, "none", "--json");
  const { schemaId } = await danube.schemas.latest(subject);
  const config = { subject, policy: "none", payloadValidation: true };
  expect(JSON.parse(asJson)).toEqual({ topic, ...config, schemaId: String(schemaId) });
  expect(await danube.schemas.topicConfig(topic)).toMatchObject(config);
});

test("schema compatibility shows and sets the compatibility mode", async () => {
  const subject = await subjectWith(record("a"));
  expect(await schema(["compatibility", subject])).toMatchObject({ code: 0, stdout: `${subject}: backward\n` });
  expect(await schema(["compatibility", subject, "full"])).toMatchObject({ code: 0, stdout: `${subject}: full\n` });
  const result = await schema(["compatibility", subject, "--json"]);
  expect(JSON.parse(result.stdout)).toEqual({ subject, compatibility: "full" });
});

describe("exit code 1", () => {
  test.each([["latest"], ["versions"], ["get", "1"], ["check", "--type", "string"], ["compatibility"]])(
    "%s fails for a missing subject",
    async (command, ...rest) => {
      const error = await failure([command as string, "no_such_subject", ...(rest as string[])]);
      expect(error).toMatchObject({ code: "SCHEMA_NOT_FOUND", message: expect.stringContaining("no_such_subject") });
    },
  );

  test("prints the error with its code", async () => {
    const { code, stdout, stderr } = await schema(["latest", "no_such_subject"]);
    expect({ code, stdout }).toEqual({ code: 1, stdout: "" });
    expect(stderr).toMatch(/^danube: SCHEMA_NOT_FOUND: .*no_such_subject.*\n$/);
  });

  test("fails after --timeout-ms when no broker is reachable", async () => {
    const unreachableUrl = `http://127.0.0.1:${await refusingPort()}`;
    const args = ["schema", "latest", "s", "--broker", unreachableUrl, "--timeout-ms", "200"];
    const { code, stdout, stderr } = await run(args);
    expect({ code, stdout }).toEqual({ code: 1, stdout: "" });
    expect(stderr).toMatch(/^danube: TIMEOUT: .*200 ms/);
    expect(stderr).toContain(unreachableUrl);
  });
});

describe("exit code 2", () => {
  test.each<[string, string[], string]>([
    ["a missing subject", ["register"], "SUBJECT [FILE|-]"],
    ["too many arguments", ["latest", "a", "b"], "SUBJECT"],
    ["an argument for a command that takes none", ["subjects", "a"], "unexpected argument"],
    ["an invalid subject", ["latest", "/a"], "SUBJECT must"],
    ["a missing --type", ["register", "a"], "--type"],
    ["an invalid type", ["check", "a", "--type", "xml"], "--type"],
    ["a file for a type that has no definition", ["register", "a", "f", "--type", "string"], "string"],
    ["an invalid version", ["get", "a", "0"], "VERSION must be"],
    ["an invalid mode", ["compatibility", "a", "any"], "MODE must be"],
    ["an invalid --compatibility", ["check", "a", "--type", "string", "--compatibility", "any"], "--compatibility"],
    ["a non-numeric version to delete", ["delete", "a", "latest"], "VERSION must be"],
    ["an invalid policy", ["policy", "/default/a", "strict"], "POLICY must be"],
    ["an invalid --policy", ["attach", "/default/a", "a", "--policy", "strict"], "--policy"],
    ["an invalid --timeout-ms", ["subjects", "--timeout-ms", "soon"], "--timeout-ms"],
    ["an option of another command", ["latest", "a", "--tag", "x"], "--tag"],
  ])("rejects %s", async (_, args, text) => {
    const error = await failure(args);
    expect(error).toBeInstanceOf(UsageError);
    expect((error as Error).message).toContain(text);
  });

  test("suggests the subcommand's --help option", async () => {
    const { code, stdout, stderr } = await schema(["register", "a"]);
    expect({ code, stdout }).toEqual({ code: 2, stdout: "" });
    expect(stderr).toMatch(/^danube: --type is required.*\nRun `.*danube-js schema register --help`/);
  });

  test.each(["publish", "constructor"])("rejects the unknown subcommand %s", async (name) => {
    const { code, stdout, stderr } = await schema([name]);
    expect({ code, stdout }).toEqual({ code: 2, stdout: "" });
    expect(stderr).toContain(`danube: unknown command schema ${name}\n`);
  });

  test("prints the help when the subcommand is missing", async () => {
    expect(await run(["schema"])).toMatchObject({
      code: 2,
      stdout: expect.stringMatching(/^danube-js schema COMMAND/),
    });
  });
});

describe("help", () => {
  test.each([
    ["schema", "--help"],
    ["schema", "help"],
  ])("%s %s lists the subcommands", async (...args) => {
    expect(await run(args as string[])).toEqual({ code: 0, stdout: `${group.help}\n`, stderr: "" });
  });

  test("schema register --help prints the subcommand's help", async () => {
    const { help } = group.commands["register"] as Command;
    expect(await run(["schema", "register", "--help"])).toEqual({ code: 0, stdout: `${help}\n`, stderr: "" });
  });

  test.each(Object.entries(group.commands))(
    "documents the subcommand schema %s in the help",
    (name, { help, summary }) => {
      expect(help).toMatch(new RegExp(`^danube-js schema ${name}\\b`));
      expect(group.help).toMatch(new RegExp(`^ {2}${name} +${summary}$`, "m"));
      expect(Math.max(...help.split("\n").map((line) => line.length))).toBeLessThanOrEqual(120);
    },
  );
});
