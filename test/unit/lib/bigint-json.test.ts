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

const samples: Record<string, object | undefined> = {
  "a message ID": id,
  "status()": danube.status(),
  "status().counters": danube.status().counters,
  "status().producers": danube.status().producers,
  "a message stored by the embedded broker": broker.messages(topic)[0],
  "a message from openReader()": read,
  "the embedded broker's topics": broker.topics(),
  "a schema registration": registration,
  "the latest schema version": await danube.schemas.latest("s"),
  "a schema version fetched by ID": await danube.schemas.get(schemaId, 1),
  "the list of schema versions": await danube.schemas.versions("s"),
  "the list of subjects": await danube.schemas.subjects(),
  "a topic's schema settings": await danube.schemas.topicConfig(topic),
  "a topic's schema": await danube.schemas.ofTopic(topic),
};

/** Deep-copies a value into plain object and array literals. */
function literal(value: unknown): unknown {
  if (typeof value !== "object" || value === null || value instanceof Uint8Array) {
    return value;
  }
  return Array.isArray(value)
    ? value.map(literal)
    : Object.fromEntries(Object.entries(value).map(([name, inner]) => [name, literal(inner)]));
}

describe.each(Object.entries(samples))("%s", (_, value) => {
  test("serializes to JSON with bigints as decimal strings", () => {
    const parsed = JSON.parse(JSON.stringify(value));
    const expected = JSON.stringify(literal(value), (_key, inner) =>
      typeof inner === "bigint" ? String(inner) : inner,
    );
    expect({ ...parsed, payload: undefined }).toEqual({ ...JSON.parse(expected), payload: undefined });
  });

  test("behaves like an object literal when compared, cloned or inspected", () => {
    const equivalent = literal(value);
    assert.deepEqual(value, equivalent);
    assert.deepEqual(equivalent, value);
    expect(value).toStrictEqual(equivalent);
    expect(structuredClone(value)).toStrictEqual(equivalent);
    expect({ ...value }).toStrictEqual({ ...(equivalent as object) });
    // `text` is a getter on the embedded broker's messages.
    const format = (value: unknown) => inspect(value, { depth: 9 }).replace(/text: .*/, "");
    expect(format(value)).toBe(format(equivalent));
  });
});

test("serializes the payload of an embedded broker message to JSON as base64", () => {
  for (const message of [broker.messages(topic)[0], read]) {
    expect(JSON.parse(JSON.stringify(message))).toMatchObject({
      payload: "/wA=",
      text: "\ufffd\0",
      attributes: { a: "1" },
    });
  }
});
