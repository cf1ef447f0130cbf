import { Buffer } from "node:buffer";
import { describe, expect, test } from "vitest";
import { json, lazyProducer } from "../../../src/entries/main.ts";
import { createFixture } from "../../support/fixture.ts";

const topic = "/default/files";

describe.each(["eager", "lazy"])("a json() producer (%s)", (kind) => {
  test.each([
    ["a Buffer", 1, Buffer.from("{}")],
    ["a Uint8Array", 1, Uint8Array.of(1, 2)],
    ["nested bytes", 1, { files: [{ body: Buffer.from("a") }] }],
    ["numeric keys", 0, { 0: 12, 1: 34 }],
    ["the JSON form of a Buffer", 0, { type: "Buffer", data: [1] }],
    ["bytes behind toJSON", 0, { 0: { bytes: Uint8Array.of(1), toJSON: () => "AQ==" } }],
  ])("stores %s like JSON.stringify, with %i warning(s)", { tags: "sampled" }, async (_, count, payload) => {
    const { broker, danube } = await createFixture();
    const options = { topic, schema: json("files-value") };
    const { send } = kind === "lazy" ? lazyProducer(danube, options) : await danube.createProducer(options);
    await Promise.all([send(payload), send(payload)]);
    expect(broker.messages(topic).map(({ text }) => text)).toEqual(Array(2).fill(JSON.stringify(payload)));
    expect(danube.status().warnings.map(({ code }) => code)).toEqual(Array(count).fill("BYTES_IN_JSON"));
  });
});
