// The responses are those of Danube 0.6 to 0.21.

import { describe, expect, onTestFinished, test } from "vitest";
import { avro } from "../../../src/entries/avro.ts";
import { type Danube, json, registerSchema, text } from "../../../src/entries/main.ts";
import { CallFailure } from "../../../src/transport/call-failure.ts";
import * as Code from "../../../src/wire/code.ts";
import { type Handler, scriptedClient } from "../../support/scripted-cluster.ts";

const topic = "/default/orders";
const fingerprint = "sha256:0f";
const failing = (status: number, message: string) => () =>
  Promise.reject(new CallFailure("status", message, { status }));
const returning = (schemaType: string, record: unknown) => () => ({
  schemaId: 1n,
  version: 1,
  schemaType,
  fingerprint,
  schemaDefinition: new TextEncoder().encode(record === undefined ? "" : JSON.stringify(record)),
});

function clientOf(lookup: Handler, handlers: Record<string, Handler> = {}) {
  const client = scriptedClient({ getLatestSchema: lookup, getSchema: lookup, ...handlers });
  onTestFinished(() => client.danube.close());
  return client;
}

const operations: Record<string, (danube: Danube) => Promise<unknown>> = {
  "a producer": (danube) => danube.createProducer({ topic, schema: text("s") }),
  "an evolving producer": (danube) =>
    danube.createProducer({ topic, schema: json("s", { schema: {}, register: "evolve" }) }),
  "a producer with an intent": (danube) =>
    danube.createProducer({ topic, schema: text("s"), create: { intent: "event_stream" } }),
  "an Avro consumer": (danube) =>
    danube.subscribe({
      topic,
      subscription: "a",
      schema: avro("s", { schema: '"int"', encoding: "datum" }),
      create: { dispatch: "reliable" },
    }),
  registerSchema: (danube) => registerSchema(danube, json("s", { schema: {} }), { strict: false }),
  register: ({ schemas }) => schemas.register("s", { type: "string" }),
  get: ({ schemas }) => schemas.get(1n, 1),
  latest: ({ schemas }) => schemas.latest("s"),
  versions: ({ schemas }) => schemas.versions("s"),
  check: ({ schemas }) => schemas.check("s", { type: "string" }),
  setCompatibility: ({ schemas }) => schemas.setCompatibility("s", "none"),
  delete: ({ schemas }) => schemas.delete("s", 1),
  deleteSubject: ({ schemas }) => schemas.deleteSubject("s"),
  subjects: ({ schemas }) => schemas.subjects(),
  configureTopic: ({ schemas }) => schemas.configureTopic(topic, { subject: "s", policy: "none" }),
  validationPolicy: ({ schemas }) => schemas.validationPolicy(topic, { policy: "none" }),
  ofTopic: ({ schemas }) => schemas.ofTopic(topic),
  topicConfig: ({ schemas }) => schemas.topicConfig(topic),
};

describe.each<[string, Handler]>([
  ["lacks the subject", failing(Code.NotFound, "Schema not found for subject: s")],
  ["lacks the ID", failing(Code.NotFound, "Schema not found for ID: 1")],
  [
    "denies the lookup",
    failing(Code.PermissionDenied, 'no binding grants ManageSchema on SchemaSubject("s") for user:a'),
  ],
  ["has a string", returning("string", "String")],
  ["has Avro", returning("avro", { Avro: { raw_schema: '"int"', fingerprint } })],
  ["has a JSON Schema", returning("json_schema", { JsonSchema: { raw_schema: "{}", fingerprint } })],
  ["has Protobuf", returning("protobuf", { Protobuf: { raw_proto: "", message_name: "A", fingerprint } })],
])("an old registry that %s", (_, lookup) => {
  test.each(Object.entries(operations))("fails %s before anything is written", async (_, operation) => {
    const { danube, calls, placement } = clientOf(lookup, { topicPartitions: () => ({ partitions: [] }) });
    placement.assigned = false;
    const refusal = { code: "UNSUPPORTED", message: expect.stringContaining("upgrade the broker to Danube 0.23") };
    await expect(operation(danube)).rejects.toMatchObject(refusal);
    const isRead = (method: string) => /^(getLatestSchema|getSchema|topicLookup|topicPartitions)$/.test(method);
    expect(calls.map(({ method }) => method).filter((method) => !isRead(method))).toEqual([]);
  });
});

describe("a current registry", () => {
  const handlers = { setCompatibilityMode: () => ({}) };

  test.each<[string, Handler]>([
    ["lacks the subject", failing(Code.NotFound, "subject 's' not found")],
    ["has a deleted subject", failing(Code.NotFound, "subject 's' has no active versions")],
    ["has a string", returning("string", undefined)],
    [
      "has a schema with such a keyword",
      returning("json_schema", { JsonSchema: { raw_schema: "{}", fingerprint: "1" } }),
    ],
    ["has an Avro doc with its fingerprint", returning("avro", { type: "int", doc: fingerprint })],
  ])("that %s is checked once", async (_, lookup) => {
    const { danube, count } = clientOf(lookup, handlers);
    await danube.schemas.setCompatibility("s", "none");
    await danube.schemas.setCompatibility("s", "full");
    expect([count("getLatestSchema"), count("setCompatibilityMode")]).toEqual([1, 2]);
  });

  test("is checked only for the first Avro consumer", async () => {
    const { danube, count } = clientOf(failing(Code.NotFound, "subject 's' not found"), {
      subscribe: failing(Code.PermissionDenied, "no binding grants Consume"),
    });
    for (const subscription of ["a", "b"]) {
      const options = { topic, subscription, schema: avro("s", { schema: '"int"' }) };
      await expect(danube.subscribe(options)).rejects.toMatchObject({ code: "PERMISSION_DENIED" });
    }
    expect(count("getLatestSchema")).toBe(1);
  });

  test("that denies the lookup reports the permission of the call itself", async () => {
    const denying = (permissions: string) => failing(Code.PermissionDenied, `no binding grants ${permissions} user:a`);
    const { danube } = clientOf(denying("Produce, Consume, ReadSchema or ManageSchema to"), {
      setCompatibilityMode: denying('ManageSchema on SchemaSubject("s") for'),
    });
    await expect(danube.schemas.setCompatibility("s", "none")).rejects.toMatchObject({
      code: "PERMISSION_DENIED",
      message: expect.stringContaining("SetCompatibilityMode"),
    });
  });
});

test("a call waits for a lookup that is unavailable at first", async () => {
  const responses = [failing(Code.Unavailable, "not now"), failing(Code.NotFound, "Schema not found for subject: s")];
  const { danube, count } = clientOf(() => responses.shift()?.());
  await expect(danube.schemas.delete("s", 1)).rejects.toMatchObject({ code: "UNSUPPORTED" });
  expect(count("deleteSchemaVersion")).toBe(0);
});
