import { expect, test } from "vitest";
import { z } from "zod";
import { avro } from "../../../src/entries/avro.ts";
import { type Compatibility, json, registerSchema } from "../../../src/entries/main.ts";
import { withoutOutline } from "../../../src/schema/json/outline-link.ts";
import { run } from "../../support/command.ts";
import { createFixture } from "../../support/fixture.ts";

const topic = "/default/users";
const definitionOf = (version: number, hasDefaults: boolean) => ({
  type: "record",
  name: "User",
  fields: Array.from({ length: version }, (_, i) => ({
    name: `f${i}`,
    type: "int",
    ...(hasDefaults && { default: 0 }),
  })),
});

/** Returns the `consume --json` output for messages with the given `versions` of a three-version subject. */
async function dump(versions: number[], mode: Compatibility = "backward"): Promise<string> {
  const { broker, danube } = await createFixture();
  const producers = [];
  for (const version of [1, 2, 3]) {
    const schema = avro("users", {
      schema: definitionOf(version, mode === "backward"),
      encoding: "datum",
      register: "evolve",
      strict: false,
    });
    producers.push(await danube.createProducer({ topic, name: `v${version}`, dispatch: "reliable", schema }));
    await danube.schemas.setCompatibility("users", mode);
  }
  for (const version of versions) {
    await producers[version - 1]?.send({ f0: 1, f1: 2, f2: 3 });
  }
  const args = ["consume", topic, "--from", "beginning", "--count", `${versions.length}`, "--json"];
  return (await run([...args, "-b", broker.adminUrl])).stdout;
}

async function restore(lines: string, ...args: string[]) {
  const { broker, danube } = await createFixture();
  await broker.createTopic(topic);
  const { code, stderr } = await run(["produce", topic, "--json", "-r", "-q", "-b", broker.adminUrl, ...args], lines);
  const { definition, compatibility } = await danube.schemas.latest("users");
  const versions = broker.messages(topic).map(({ schemaVersion }) => schemaVersion);
  return { code, stderr, latest: JSON.parse(definition).fields.length, compatibility, versions };
}

/** Strips the earlier versions and the compatibility mode, which older dumps lack. */
function withoutHistory(lines: string): string {
  const parsed = lines
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line));
  return parsed
    .map(({ schema: { earlier: _, compatibility: __, ...schema }, ...rest }) => JSON.stringify({ ...rest, schema }))
    .join("\n");
}

test.each<[number[], Compatibility]>([
  [[3, 1, 2, 3], "backward"],
  [[2, 3, 1], "forward"],
])(
  "copying messages with schema versions %j preserves the version order and the compatibility mode %s",
  async (versions, compatibility) => {
    const expected = { code: 0, stderr: "", latest: 3, compatibility, versions };
    expect(await restore(await dump(versions, compatibility))).toEqual(expected);
  },
);

test("copies messages of all schema versions with --order none", async () => {
  const { code, versions } = await restore(await dump([3, 1, 3, 1, 2, 1]), "--order", "none");
  expect([code, versions.toSorted()]).toEqual([0, [1, 1, 1, 2, 3, 3]]);
});

test("warns that schema versions may be out of order when a dump has no schema history", async () => {
  expect(await restore(withoutHistory(await dump([2, 1, 2])))).toMatchObject({
    code: 0,
    stderr: expect.stringContaining("version 2 is now the latest version of users, but may predate version 1"),
    versions: [1, 2, 1],
  });
});

test("suggests changing the compatibility mode when a copied schema version is incompatible", async () => {
  expect(await restore(withoutHistory(await dump([1, 2], "forward")))).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("schema compatibility users none"),
  });
});

test("a copy uses the version that differs only in its outline", async () => {
  const [source, target] = await Promise.all([createFixture(), createFixture()]);
  const schema = json("users", { schema: z.object({ address: z.object({ city: z.string() }).nullable() }) });
  const plain = json("users", { schema: JSON.parse(withoutOutline(schema.definition as string)) });
  await (await source.danube.createProducer({ topic, dispatch: "reliable", schema: plain })).send({ address: null });
  await registerSchema(target.danube, schema);
  await target.broker.createTopic(topic);
  const { stdout } = await run([
    "consume",
    topic,
    "--from",
    "beginning",
    "--count",
    "1",
    "--json",
    "-b",
    source.broker.adminUrl,
  ]);
  const copied = await run(["produce", topic, "--json", "-r", "-q", "-b", target.broker.adminUrl], stdout);
  expect([copied.code, copied.stderr]).toEqual([0, ""]);
  expect(target.broker.messages(topic)).toMatchObject([{ schemaVersion: 1 }]);
});
