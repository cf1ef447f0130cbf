import { expect, test } from "vitest";
import { MsgIDSchema } from "../../../gen/danube/danube_api_pb.ts";
import { json } from "../../../src/entries/main.ts";
import { protobuf } from "../../../src/entries/protobuf.ts";
import { createFixture } from "../../support/fixture.ts";

const schemaFor = (type: string) => ({ type: "object", properties: { a: { type: "array", items: { type } } } });

test.each([
  ["integer", undefined, /^SCHEMA_DIFFERS .* at \/properties\/a\/items\/type: consumers of that version can read/],
  ["string", undefined, /^SCHEMA_DIFFERS .* may fail .*a\[\]: written as string, read as number/],
  ["number", "evolve", /^$/],
] as const)(
  "reports the impact of changing array items from number to %s (register: %s)",
  async (type, register, warning) => {
    const { danube } = await createFixture();
    await danube.schemas.register("s", { type: "json_schema", definition: schemaFor("number") });
    await danube.createProducer({ topic: "/default/t", schema: json("s", { schema: schemaFor(type), register }) });
    expect(
      danube
        .status()
        .warnings.map(({ code, message }) => `${code} ${message}`)
        .join(),
    ).toMatch(warning);
  },
);

const source = 'syntax = "proto3"; message MsgID { uint64 producer_id = 1; }';

test.each([
  ["source text", "a descriptor set", source, {}, ["SCHEMA_DIFFERS"]],
  ["a descriptor set", "source text", protobuf("s", MsgIDSchema).definition, { source }, ["SCHEMA_DIFFERS"]],
  ["source text", "other source text", source, { source: source.replace("= 1", "= 2") }, ["SCHEMA_DIFFERS"]],
  ["source text", "the same text", source, { source }, []],
])("a Protobuf subject has %s, and its producer %s", async (_, __, definition = "", options, expected) => {
  const { danube } = await createFixture();
  await danube.schemas.register("s", { type: "protobuf", definition });
  await danube.createProducer({ topic: "/default/t", schema: protobuf("s", MsgIDSchema, options) });
  expect(danube.status().warnings.map(({ code }) => code)).toEqual(expected);
});
