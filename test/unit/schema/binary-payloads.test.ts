import { BytesValueSchema } from "@bufbuild/protobuf/wkt";
import { expect, test } from "vitest";
import { bytes, json } from "../../../src/entries/main.ts";
import { protobuf } from "../../../src/entries/protobuf.ts";
import { createFixture } from "../../support/fixture.ts";

const topic = "/default/t";
const buffer = () => new TextEncoder().encode("abcd").buffer;
const binary = [
  ["an ArrayBuffer", buffer(), "abcd"],
  ["a DataView", new DataView(buffer(), 1, 2), "bc"],
  ["a Uint16Array", new Uint16Array(buffer(), 2, 1), "cd"],
] as const;

test.each(binary)("accepts %s as a binary payload", async (_, payload, text) => {
  const { broker, danube } = await createFixture();
  const service = await danube.subscribe({ topic, subscription: "s", create: { dispatch: "reliable" } });
  await (await danube.createProducer({ topic })).send(payload);
  await (await danube.createProducer({ topic, schema: bytes() })).send(payload);
  await broker.publish(topic, payload);
  const { request } = await danube.createRequester({ topic });
  const [reply] = await Promise.all([
    request(payload),
    service.run((message) => message.offset === 3 && message.reply(payload), { limit: 4 }),
  ]);
  expect([...broker.messages(topic).map((message) => message.text), reply.text()]).toEqual(Array(5).fill(text));

  const wrapper = protobuf("s", BytesValueSchema);
  expect(wrapper.decode?.(wrapper.encode({ value: payload as never })).value).toEqual(new TextEncoder().encode(text));
});

async function* chunks(): AsyncGenerator<string> {
  yield "a";
}

test.each([
  [new Blob(["a"]), "await its arrayBuffer()"],
  [new Response("a"), "await its arrayBuffer()"],
  [new ReadableStream(), "await new Response(stream)"],
  [Promise.resolve("a"), "await it"],
  [chunks(), "await Array.fromAsync"],
])("rejects %o with a hint about the missing await", (payload, fix) => {
  expect(() => bytes().encode(payload as never)).toThrow(fix);
  expect(() => json("s").encode(payload)).toThrow(fix);
});

class Money {
  readonly #cents = 5;
  get cents(): number {
    return this.#cents;
  }
}

test.each([
  buffer(),
  new DataView(buffer()),
  new Map([[1, 2]]),
  new Set([1]),
  new Headers(),
  /a/,
  new Error("a"),
  new Money(),
])("json() rejects %o as a payload or as a field value", (value) => {
  expect(() => json("s").encode(value)).toThrow(/^"payload" \(\w+\) would lose its content/);
  expect(() => json("s").encode({ a: [value] })).toThrow(/^"payload.a.0" \(\w+\) would lose its content/);
});

test("json() accepts empty objects and objects with toJSON()", () => {
  class Ping {}
  const payload = [{}, new Ping(), Object.create(null), { a: undefined }, { toJSON: () => ({}) }, new Date(0)];
  expect(new TextDecoder().decode(json("s").encode(payload))).toBe('[{},{},{},{},{},"1970-01-01T00:00:00.000Z"]');
});
