import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { json } from "../../../src/entries/main.ts";
import { avro } from "../../../src/schema/avro/avro.ts";
import { run } from "../../support/command.ts";
import { createFixture } from "../../support/fixture.ts";
import { folderWith } from "../../support/folder.ts";

const record = (name: string, fields: object) => ({
  type: "record",
  name,
  fields: Object.entries(fields).map(([name, type]) => ({ name, type })),
});
const avros = {
  "order.avsc": record("shop.Order", { total: "pay.Money", unit: ["null", "pay.Unit"] }),
  "money.avsc": record("pay.Money", { unit: "Unit" }),
  "lib/unit.avsc": { type: "enum", name: "Unit", namespace: "pay", symbols: ["EUR"] },
};
const jsons = {
  "order.json": { properties: { total: { $ref: "lib/money.json" } } },
  "lib/money.json": { properties: { unit: { $ref: "#/$defs/unit" } }, $defs: { unit: { $ref: "../units.json#euro" } } },
  "units.json": { $defs: { one: { $anchor: "euro", const: "EUR" }, other: { $ref: "lib/money.json" } } },
};
const [valid, invalid] = [{ total: { unit: "EUR" } }, { total: { unit: "USD" } }];

test.each(Object.entries({ avro: avros, json: jsons }))(
  "the CLI registers a multi-file %s schema",
  { timeout: 60_000 },
  async (type, files) => {
    const { broker } = await createFixture();
    const folder = folderWith(files);
    const danube = (...args: string[]) => run(args, "", { DANUBE_URL: broker.adminUrl });
    const main = join(folder, Object.keys(files)[0] as string);
    expect(await danube("schema", "register", "s", main, "--type", type, "-I", join(folder, "lib"))).toMatchObject({
      code: 0,
      stderr: "",
    });
    const { stderr } = await danube(
      "produce",
      "/default/t",
      "--schema",
      `${type}:s`,
      "-m",
      JSON.stringify(valid),
      "-m",
      JSON.stringify(invalid),
    );
    expect([stderr, broker.messages("/default/t").length]).toEqual([
      expect.stringContaining("message 2: SCHEMA_REJECTED"),
      1,
    ]);
  },
);

test("the CLI skips the attribute files that macOS leaves in a folder", { timeout: 60_000 }, async () => {
  const { broker } = await createFixture();
  const appleDouble = "\0\x05\x16\x07\0\x02\0\0Mac OS X";
  const folder = folderWith({ ...avros, "._money.avsc": appleDouble, "lib/._unit.avsc": appleDouble });
  const args = ["schema", "register", "s", join(folder, "order.avsc"), "--type", "avro", "-I", join(folder, "lib")];
  expect(await run(args, "", { DANUBE_URL: broker.adminUrl })).toMatchObject({ code: 0, stderr: "" });
});

test("json() and avro() accept references to other schemas", async () => {
  for (const schema of [
    json("s", { schema: jsons["order.json"], references: jsons }),
    avro("s", { schema: avros["order.avsc"], references: Object.values(avros), encoding: "datum" }),
  ]) {
    await schema.prepare?.();
    expect(schema.decode?.(schema.encode(valid))).toMatchObject(valid);
    expect(() => schema.encode(invalid)).toThrow("does not match");
  }
});

describe.each(["id", "$id", "$schema", "$anchor", "format", "pattern"])("bundling with the name %s", (name) => {
  const needsRegion = { required: ["region"] };

  test.each([
    ["dependentRequired", ["region"]],
    ["dependencies", ["region"]],
    ["dependencies", needsRegion],
    ["dependentSchemas", needsRegion],
  ])("keeps the rule %s: %j", async (keyword, rule) => {
    const references = { "customer.json": { [keyword]: { [name]: rule } } };
    const schema = json("s", { schema: { $ref: "customer.json" }, references });
    await schema.prepare?.();
    expect(JSON.parse(schema.definition ?? "").$defs["file-1"]).toEqual(references["customer.json"]);
    expect(() => schema.encode({ [name]: 1, region: "eu" })).not.toThrow();
    expect(() => schema.encode({ [name]: 1 })).toThrow("does not match");
  });
});

test("bundling keeps an OpenAPI component called id", async () => {
  const references = { "api.json": { components: { schemas: { id: { type: "string" } } } } };
  const schema = json("s", { schema: { $ref: "api.json#/components/schemas/id" }, references });
  await schema.prepare?.();
  expect(() => schema.encode("a")).not.toThrow();
  expect(() => schema.encode(1)).toThrow("does not match");
});
