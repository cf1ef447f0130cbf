import { Type } from "typebox";
import { describe, expect, test } from "vitest";
import { z } from "zod";
import { type Danube, json, lazyProducer, type Schema } from "../../../src/entries/main.ts";
import { createFixture } from "../../support/fixture.ts";

const topic = "/default/items";
const item = { sku: "a" };
const jsonOf = (schema: object) => () => json("item", { schema });

const senders: Record<string, (danube: Danube, schema: Schema<unknown>, payload: unknown) => Promise<unknown>> = {
  send: async (danube, schema, payload) => (await danube.createProducer({ topic, schema })).send(payload),
  "a lazy send": (danube, schema, payload) => lazyProducer(danube, { topic, schema }).send(payload),
  async reply(danube, schema, payload) {
    const service = await danube.subscribe({ topic, subscription: "service", create: { dispatch: "reliable" } });
    const { request } = await danube.createRequester({ topic });
    await Promise.all([request("item"), service.run(({ reply }) => reply(payload, { schema }), { limit: 1 })]);
  },
};

describe.each(Object.entries(senders))("%s", (_, send) => {
  test.each([
    ["a Zod object", [], jsonOf(z.object({ sku: z.string() })), item],
    ["a converted subschema", [], jsonOf({ type: "array", items: z.toJSONSchema(z.string()) }), ["a"]],
    ["a TypeBox subschema", [], jsonOf(Type.Array(Type.String())), ["a"]],
    ["a null keyword", [], jsonOf({ type: "object", default: null }), item],
  ])("with %s warns with %j", { tags: "sampled" }, async (_, codes, schema, payload) => {
    const { danube } = await createFixture();
    await send(danube, schema(), payload);
    expect(danube.status().warnings.map(({ code }) => code)).toEqual(codes);
  });
});
