import assert from "node:assert/strict";
import { inspect } from "node:util";
import { afterAll, describe, expect, test } from "vitest";
import { connect } from "../../../src/entries/main.ts";
import { openReader, startBroker } from "../../../src/entries/testing.ts";

const broker = await startBroker();
const danube = connect({ brokers: broker.urls, onEvent: () => {} });
const topic = "/default/json";
const { send } = await danube.createProducer({ topic, dispatch: "reliable", name: "p" });
const reader = await openReader({ brokers: broker.urls }, topic);
const id = await send(new Uint8Array([0xff, 0]), { attributes: { a: "1" } });
const [read] = await reader.take(1);
const schema = { type: "json_schema", definition: {} } as const;
const registration = await danube.schemas.register("s", schema);
const { schemaId } = registration;
await danube.schemas.configureTopic(topic, { subject: "s", policy: "warn" });

afterAll(async () => {
  reader.close();
  await danube.close();
  await broker.close();
});

const given: Record<string, object | undefined> = {
  "a message's id": id,
  "status()": danube.status(),
  "its counters": danube.status().counters,
  "its producers": danube.status().producers,
  "a message that the embedded broker took": broker.messages(topic)[0],
  "a message that was read": read,
  "the embedded broker's topics": broker.topics(),
  "a registration": registration,
  "a version": await danube.schemas.latest("s"),
  "a version by its number": await danube.schemas.get(schemaId, 1),
  "all versions": await danube.schemas.versions("s"),
  "all subjects": await danube.schemas.subjects(),
  "a topic's settings": await danube.schemas.topicConfig(topic),
  "a topic's schema": await danube.schemas.ofTopic(topic),
};

/** The same as literals make it. */
function literal(value: unknown): unknown {
  if (typeof value !== "object" || value === null || value instanceof Uint8Array) {
    return value;
  }
  return Array.isArray(value)
    ? value.map(literal)
    : Object.fromEntries(Object.entries(value).map(([name, inner]) => [name, literal(inner)]));
}

describe.each(Object.entries(given))("%s", (_, value) => {
  test("can be written as JSON, with every bigint as a string of its digits", () => {
    const parsed = JSON.parse(JSON.stringify(value));
    const expected = JSON.stringify(literal(value), (_key, inner) =>
      typeof inner === "bigint" ? String(inner) : inner,
    );
    expect({ ...parsed, payload: undefined }).toEqual({ ...JSON.parse(expected), payload: undefined });
  });

  test("is what a literal is to those who compare, copy or print it", () => {
    const same = literal(value);
    assert.deepEqual(value, same);
    assert.deepEqual(same, value);
    expect(value).toStrictEqual(same);
    expect(structuredClone(value)).toStrictEqual(same);
    expect({ ...value }).toStrictEqual({ ...(same as object) });
    // The text of the embedded broker's messages is a getter.
    const shown = (one: unknown) => inspect(one, { depth: 9 }).replace(/text: .*/, "");
    expect(shown(value)).toBe(shown(same));
  });
});

test("bytes of the test kit's messages are in base64, beside their text", () => {
  for (const message of [broker.messages(topic)[0], read]) {
    expect(JSON.parse(JSON.stringify(message))).toMatchObject({
      payload: "/wA=",
      text: "\ufffd\0",
      attributes: { a: "1" },
    });
  }
});
