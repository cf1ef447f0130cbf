import { toStandardJsonSchema } from "@valibot/to-json-schema";
import * as v from "valibot";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { z } from "zod";
import { z as zod44 } from "zod-4.4";
import { z as zod46 } from "zod-4.6";
import { connect, json, registerSchema, type Schema } from "../../../src/entries/main.ts";
import { type EmbeddedBroker, startBroker } from "../../../src/entries/testing.ts";

type Zod = typeof z;

let broker: EmbeddedBroker;
beforeAll(async () => {
  broker = await startBroker();
});
afterAll(() => broker.close());

/** The constructs whose JSON Schema has changed between releases. */
const fieldsOf = (zod: Zod) => ({
  id: zod.uuid(),
  parent: zod.uuid().nullable(),
  lowercaseId: zod.uuid().lowercase(),
  user: zod.templateLiteral(["user_", zod.uuid()]),
  counts: zod.record(zod.uuid(), zod.number()),
  email: zod.email(),
  workEmail: zod.email().endsWith(".com"),
  link: zod.url().startsWith("https://"),
  code: zod.string().startsWith("a").includes("b"),
  name: zod.string().min(3),
  currency: zod.string().regex(/^[a-z]{3}$/i),
  slug: zod.string().regex(/^id-\w[a-f0-9_-]+$/i),
  row: zod.string().regex(/^ord-\d+\t\s\.$/i),
  lines: zod.string().regex(/^a.b$/ims),
  at: zod.iso.datetime({ offset: true }),
  localAt: zod.iso.datetime({ local: true }),
  ulid: zod.ulid(),
  token: zod.base64url(),
  address: zod.ipv6(),
  position: zod.tuple([zod.number(), zod.iso.time()]),
});

/** Starts a producer, and resolves with its warnings and the number of versions of its subject. */
async function start(schema: Schema<never, unknown>) {
  const warnings: string[] = [];
  await using danube = connect({
    brokers: broker.urls,
    onEvent: (event) => event.type === "warning" && warnings.push(`${event.code}: ${event.message}`),
  });
  await danube.createProducer({ topic: `/default/${schema.subject}`, schema });
  return { warnings, versions: (await danube.schemas.versions(schema.subject as string)).length };
}

describe.each([
  ["4.4", zod44 as unknown as Zod],
  ["4.6", zod46 as unknown as Zod],
])("after an update from Zod %s", (_, earlier) => {
  async function update(fields: z.ZodRawShape, register?: "evolve") {
    const subject = crypto.randomUUID();
    await start(json(subject, { schema: earlier.object(fieldsOf(earlier)) }));
    return json(subject, { schema: z.object({ ...fieldsOf(z), ...fields }), register });
  }

  test.each([undefined, "evolve"] as const)("a producer with register: %s keeps its version", async (register) => {
    expect(await start(await update({}, register))).toEqual({ warnings: [], versions: 1 });
  });

  test('"evolve" adds an optional field without a warning', async () => {
    const schema = await update({ note: z.string().optional() }, "evolve");
    expect(await start(schema)).toEqual({ warnings: [], versions: 2 });
  });

  test("the warning about an unregistered field does not blame the update", async () => {
    const { warnings } = await start(await update({ note: z.string().optional() }));
    expect(warnings).toEqual([expect.stringMatching(/^SCHEMA_DIFFERS: .*can read these messages$/)]);
  });

  test('"evolve" refuses a narrower format, and nothing else', async () => {
    await expect(start(await update({ id: z.uuidv7() }, "evolve"))).rejects.toThrow(
      /\(messages of version 1: id: [^;]*\);/,
    );
  });

  test("strict registration passes without a warning", async () => {
    const warnings: unknown[] = [];
    await using danube = connect({
      brokers: broker.urls,
      onEvent: (event) => event.type === "warning" && warnings.push(event),
    });
    await registerSchema(danube, await update({}));
    expect(warnings).toEqual([]);
  });

  test("the results of z.toJSONSchema() are compatible", () => {
    const [before, after] = [earlier, z].map((zod) => json("s", { schema: zod.toJSONSchema(zod.uuid()) }));
    expect(after?.compare?.(after.definition as string, before?.definition as string)).toEqual([]);
  });
});

test("a pattern that ignores case keeps its other flags", () => {
  const { definition = "" } = json("s", { schema: z.string().regex(/^a.b$/ims) });
  expect("first\nA\nb").toMatch(new RegExp(JSON.parse(definition).pattern, "u"));
});

test("a pattern that Zod has spelled out correctly is registered unchanged", () => {
  const { definition = "" } = json("s", { schema: z.string().regex(/^id-\d[a-f]$/i) });
  expect(JSON.parse(definition).pattern).toBe("^[iI][dD]-\\d[a-fA-F]$");
});

test("an empty tuple of Zod 4.6 is the same as today's", () => {
  const { definition = "" } = json("s", { schema: zod46.tuple([]) });
  expect(json("s", { schema: z.tuple([]) }).isSame?.(definition)).toBe(true);
});

test.each<[string, z.ZodType, z.ZodType]>([
  ["a UUID's version", z.uuid(), z.uuidv4()],
  ["a time's precision", z.iso.time(), z.iso.time({ precision: 3 })],
  ["a timestamp's offset", z.iso.datetime(), z.iso.datetime({ offset: true })],
  ["a prefix", z.string().startsWith("a"), z.string().startsWith("b")],
  [
    "a duration",
    z.string().regex(/^\d{2,3}:[0-5]\d:[0-5]\d\.\d{3}$/),
    z.string().regex(/^\d\d:[0-5]\d:[0-5]\d\.\d{3}$/),
  ],
  [
    "a template with an email",
    z.templateLiteral([z.enum(["", "to:"]), z.email()]),
    z.templateLiteral([z.enum(["", "cc:"]), z.email()]),
  ],
  ["a class", z.string().regex(/^[a-f]$/i), z.string().regex(/^[a-f]$/)],
  ["a format without a pattern", z.string(), z.url()],
])("an edit of %s is another version", (_, before, after) => {
  expect(json("s", { schema: after }).isSame?.(json("s", { schema: before }).definition as string)).toBe(false);
});

test("a format beside a pattern counts for another library", () => {
  const [date, time] = [v.isoDate(), v.isoTimestamp()].map((format) =>
    json("s", { schema: toStandardJsonSchema(v.pipe(v.string(), v.startsWith("20"), format)) }),
  );
  expect(time?.isSame?.(date?.definition as string)).toBe(false);
});

test("a format beside a pattern counts in a draft that asserts it", () => {
  const jsonSchema = { $schema: "http://json-schema.org/draft-07/schema#", pattern: "^h" };
  const { isSame } = json("s", { schema: z.string(), jsonSchema: { ...jsonSchema, format: "uri" } });
  expect(isSame?.(JSON.stringify(jsonSchema))).toBe(false);
});

test("the warnings of a hand-written schema still report a tuple that gets a length", () => {
  const { compare, definition = "" } = json("s", { schema: { prefixItems: [true], items: false, minItems: 1 } });
  expect(compare?.(definition, '{"prefixItems":[true]}')).not.toEqual([]);
});
