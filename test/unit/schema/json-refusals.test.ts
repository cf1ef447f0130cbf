import { Buffer } from "node:buffer";
import { describe, expect, test } from "vitest";
import { z } from "zod";
import { type Danube, json, lazyProducer, type Schema } from "../../../src/entries/main.ts";
import { createFixture } from "../../support/fixture.ts";

const topic = "/default/files";

describe.each([undefined, {}])("json() with the schema %j", (schema) => {
  async function encode(value: unknown): Promise<string> {
    const codec = json("files-value", { schema });
    await codec.prepare?.();
    return new TextDecoder().decode(codec.encode(value));
  }

  test.each<[unknown, RegExp]>([
    [Number.NaN, /is NaN, .* finite number/],
    [-1 / 0, /is -Infinity, .* finite number/],
    [Object(Number.NaN), /is NaN/],
    [new Date(Number.NaN), /is an invalid Date, .* valid Date/],
    [Buffer.from("a"), /encode them as a string/],
    [Uint8Array.of(1), /encode them as a string/],
    [Float32Array.of(1), /Array\.from/],
    [Object.assign(new Error("full"), { code: "ENOSPC" }), /error\.message/],
    [{ toJSON: () => new Map([[1, 2]]) }, /Object\.fromEntries/],
    [{ toJSON: () => Number.NaN }, /is NaN/],
  ])("rejects value %#, and names the member and the fix", async (value, fix) => {
    const encoded = encode({ files: [{ body: value }] });
    await expect(encoded).rejects.toThrow('"payload.files.0.body"');
    await expect(encoded).rejects.toThrow(fix);
  });

  test.each([
    ["Map", new Map([["tea", 2]]), /Object\.fromEntries/],
    ["Set", new Set(["tea"]), /Array\.from/],
  ])("rejects a filled %s in the result of toJSON", async (_, items, fix) => {
    const encoded = encode({ cart: { toJSON: () => ({ lists: [{ items }] }) } });
    await expect(encoded).rejects.toThrow('"payload.cart.lists.0.items"');
    await expect(encoded).rejects.toThrow(fix);
  });

  test.each([
    ["numeric keys", { 0: 12, 1: 34 }],
    ["the JSON form of a Buffer", { type: "Buffer", data: [1] }],
    ["bytes behind toJSON", { bytes: Uint8Array.of(1), toJSON: (): unknown => "AQ==" }],
    ["bytes with toJSON", Object.assign(Uint8Array.of(1), { toJSON: () => "AQ==" })],
    ["an Error with toJSON", Object.assign(new Error("full"), { toJSON: () => ({ message: "full" }) })],
    ["an empty Map in the result of toJSON", { toJSON: (): unknown => ({ items: [1], index: new Map() }) }],
    [
      "a Set with toJSON in the result of toJSON",
      { toJSON: (): unknown => ({ tags: Object.assign(new Set([1]), { toJSON: () => [1] }) }) },
    ],
    ["a toJSON that returns null", { toJSON: (): null => null }],
  ])("stores %s like JSON.stringify", async (_, value) => {
    expect(await encode({ value })).toBe(JSON.stringify({ value }));
  });
});

const senders: Record<string, (danube: Danube, schema: Schema<unknown>, payload: unknown) => Promise<unknown>> = {
  send: async (danube, schema, payload) => (await danube.createProducer({ topic, schema })).send(payload),
  "a lazy send": async (danube, schema, payload) => lazyProducer(danube, { topic, schema }).send(payload),
  async "a request"(danube, schema, payload) {
    const service = await danube.subscribe({ topic, subscription: "service", create: { dispatch: "reliable" } });
    const { request } = await danube.createRequester({ topic, schema });
    await Promise.all([request(payload), service.run(({ reply }) => reply("done"), { limit: 1 })]);
  },
  async "a reply"(danube, schema, payload) {
    const service = await danube.subscribe({ topic, subscription: "service", create: { dispatch: "reliable" } });
    const { request } = await danube.createRequester({ topic });
    request("item").catch(() => {});
    for await (const { reply } of service.messages({ limit: 1 })) {
      await reply(payload, { schema });
    }
  },
};

describe.each(Object.entries(senders))("%s", (_, send) => {
  const file = { name: "a", body: "é".repeat(1_500) };

  test("rejects bytes", async () => {
    const { danube } = await createFixture();
    await expect(send(danube, json("files-value"), { body: Buffer.from("a") })).rejects.toThrow('"payload.body"');
  });

  test("does not count a stripped member against maxMessageBytes", async () => {
    const danube = (await createFixture()).client({ maxMessageBytes: 2_000 });
    const schema = json("files-value", { schema: z.object({ name: z.string() }) }) as Schema<unknown>;
    await expect(send(danube, schema, file).then(() => "sent")).resolves.toBe("sent");
  });

  test.each([
    ["a JSON Schema", { type: "number" }],
    ["Zod", z.number()],
    ["a Zod union", z.union([z.object({ id: z.string() }), z.object({ key: z.string() })])],
  ])("rejects an oversized payload before %s validates it", async (_, schema) => {
    const danube = (await createFixture()).client({ maxMessageBytes: 2_000 });
    await expect(send(danube, json("files-value", { schema }), file)).rejects.toMatchObject({
      code: "MESSAGE_TOO_LARGE",
    });
  });
});
