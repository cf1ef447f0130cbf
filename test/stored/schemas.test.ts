import { expect, test } from "vitest";
import { avro } from "../../src/entries/avro.ts";
import { json, registerSchema, type StandardSchema } from "../../src/entries/main.ts";
import { run } from "../support/command.ts";
import { createFixture, warningsOf } from "../support/fixture.ts";
import { restore, restoreSchemas, type StoredTopic, stored, take } from "../support/stored.ts";

const create = { dispatch: "reliable" } as const;

test('decodes every field of stored "plain-json" Avro messages', async () => {
  const { schemas, messages } = stored<StoredTopic>("schemas/plain-json.json");
  const { broker, danube } = await createFixture();
  await restoreSchemas(danube, schemas);
  const schema = avro("payments", { schema: String(schemas[0]?.definition), encoding: "plain-json" });
  const payments = await danube.subscribe({ topic: "/default/payments", subscription: "s", schema, create });
  await restore(broker, ...messages);
  expect((await take(payments, 2)).map(({ payload }) => payload)).toEqual([
    {
      id: 2n ** 60n + 1n,
      referrer: "mail ✓",
      payer: { name: "Ada" },
      amount: "12.30",
      day: "2026-07-01",
      at: Date.parse("2026-07-01T10:00:00.123Z"),
      status: "PAID",
      data: Buffer.of(0, 251, 255),
      hash: Buffer.of(1, 254),
      rates: { eur: 1.5, usd: null },
      tags: [1, "two"],
      paid: true,
    },
    {
      id: -1,
      referrer: null,
      payer: null,
      amount: "-0.05",
      day: "1970-01-01",
      at: 0,
      status: "NEW",
      data: Buffer.of(),
      hash: Buffer.of(0, 0),
      rates: {},
      tags: [],
      paid: false,
    },
  ]);
});

type Row = [schema: StandardSchema, input: unknown, output: unknown];
type Definitions = Record<string, { definition: string; text: string }>;

/** These definitions reject values that their schema accepts. A later version may derive another one, and warn. */
const tooStrict: Record<string, string[]> = {
  basic: ["zod-ignore-case", "zod-coerce", "zod-trim", "valibot-ignore-case", "valibot-trim"],
};

for (const file of ["basic", "unenforced", "ipv6", "outline"]) {
  const source = new URL(`./schemas/definitions-${file}.mjs`, import.meta.url);
  const { schemas }: { schemas: Record<string, Row> } = await import(source.href);

  test.each(Object.entries(stored<Definitions>(`schemas/definitions-${file}.json`)))(
    `publishes and consumes with the stored definition of %s (${file})`,
    async (subject, { definition, text }) => {
      const [standard, input, output] = schemas[subject] as Row;
      const { broker, danube } = await createFixture();
      const topic = `/default/${subject}`;
      const { schemaId } = await danube.schemas.register(subject, { type: "json_schema", definition });
      const schema = json(subject, { schema: standard });
      const { send } = await danube.createProducer({ topic, schema, ...create });
      const subscription = await danube.subscribe({ topic, subscription: "s", schema });
      await broker.publish(topic, text, { schemaId, schemaVersion: 1 });
      await send({ field: input });

      expect((await take(subscription, 2)).map(({ payload }) => payload)).toEqual([
        { field: output },
        { field: output },
      ]);
      expect(broker.messages(topic)[1]).toMatchObject({ schemaId, schemaVersion: 1 });
      expect(await danube.schemas.versions(subject)).toHaveLength(1);
      if (!tooStrict[file]?.includes(subject)) {
        expect(warningsOf(danube)).not.toContain("SCHEMA_DIFFERS");
        // A deployment drops the patterns of these formats, which reject some valid addresses.
        const version = file === "unenforced" && /^zod-(ip|cidr)v6$/.test(subject) ? 2 : 1;
        expect(await registerSchema(danube, schema)).toMatchObject({ schemaId, version });
      }
    },
  );
}

test.each([
  ["zod-catch", "12", 12],
  ["zod-preprocess", "12", 12],
  ["zod-coerce", "12", 12],
  ["zod-coerce-boolean", "false", false],
  ["valibot-fallback", "12", 12],
])("converts a CSV cell to the stored x-unenforced type of %s", async (subject, cell, field) => {
  const definition = String(stored<Definitions>("schemas/definitions-unenforced.json")[subject]?.definition);
  const { broker, danube } = await createFixture();
  const topic = "/default/rows";
  await broker.createTopic(topic);
  await danube.schemas.register(subject, { type: "json_schema", definition });
  const flags = ["--format", "csv", "--header", "--quiet", "--schema", `json:${subject}`];
  const { code, stderr } = await run(["produce", topic, ...flags, "--broker", broker.urls.join()], `field\n${cell}\n`);
  expect({ code, stderr }).toEqual({ code: 0, stderr: "" });
  expect(broker.messages(topic).map(({ text }) => JSON.parse(text))).toEqual([{ field }]);
});
