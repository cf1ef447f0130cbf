import { Code } from "@connectrpc/connect";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { createSeeds } from "../../../src/cluster/routing/seed-selector.ts";
import type { TopicLayout } from "../../../src/cluster/topics/partition-layout.ts";
import { createSchemas } from "../../../src/registry/create-schemas.ts";
import { createRegistryClient } from "../../../src/registry/registry-client.ts";
import type { Schemas } from "../../../src/registry/schemas.ts";
import { text } from "../../../src/schema/primitives.ts";
import { CallFailure } from "../../../src/transport/call-failure.ts";
import { rejection, trackPromise } from "../../support/outcomes.ts";
import { type Handler, scriptedClient, scriptedCluster } from "../../support/scripted-cluster.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const topic = "/default/t";
const status = (code: Code, text: string) => new CallFailure("status", text, { status: code });

function setUp(handlers: Record<string, Handler> = {}, layout: TopicLayout = { kind: "plain" }) {
  const fake = scriptedCluster({ getLatestSchema: latest, ...handlers });
  const cluster = { ...fake.cluster, queryLayout: async () => layout, backoff: () => 50 };
  const closing = new AbortController();
  const schemas = createSchemas({
    cluster,
    registry: createRegistryClient(cluster),
    options: { createTimeoutMs: 1_000 },
    closing: closing.signal,
  });
  return { ...fake, closing, schemas };
}

describe("argument validation", () => {
  const invalidCases: [string, (schemas: Schemas) => Promise<unknown>][] = [
    ["subject", (schemas) => schemas.register("/a", { type: "string" })],
    ["subject", (schemas) => schemas.deleteSubject(undefined as never)],
    ["type", (schemas) => schemas.register("s", { type: "text" as "string" })],
    ["definition", (schemas) => schemas.register("s", { type: "avro" })],
    ["definition", (schemas) => schemas.register("s", { type: "json_schema", definition: 5 as never })],
    ["definition", (schemas) => schemas.register("s", { type: "json_schema", definition: null as never })],
    ["tags", (schemas) => schemas.register("s", { type: "string", tags: "a" as never })],
    ["tags[1]", (schemas) => schemas.register("s", { type: "string", tags: ["a", 5 as never] })],
    ["label", (schemas) => schemas.register("s", { type: "string", label: "x" } as never)],
    ["schemaId", (schemas) => schemas.get(5 as never)],
    ["schemaId", (schemas) => schemas.get(-1n)],
    ["version", (schemas) => schemas.get(1n, 0)],
    ["subject", (schemas) => schemas.latest("")],
    ["subject", (schemas) => schemas.versions(null as never)],
    ["compatibility", (schemas) => schemas.check("s", { type: "string", compatibility: "any" as "none" })],
    ["compatibility", (schemas) => schemas.setCompatibility("s", "BACKWARD" as "none")],
    ["version", (schemas) => schemas.delete("s", undefined as never)],
    ["topic", (schemas) => schemas.configureTopic("no spaces", { subject: "s", policy: "warn" })],
    ["subject", (schemas) => schemas.configureTopic(topic, { subject: "", policy: "warn" })],
    ["policy", (schemas) => schemas.configureTopic(topic, { subject: "s" } as never)],
    ["policy", (schemas) => schemas.validationPolicy(topic, { policy: "strict" as "warn" })],
    [
      "payloadValidation",
      (schemas) => schemas.validationPolicy(topic, { policy: "warn", payloadValidation: 1 as never }),
    ],
    ["topic", (schemas) => schemas.topicConfig("/default/t-part-0")],
  ];

  test.each(invalidCases)("rejects an invalid %s with a TypeError before any call", async (name, call) => {
    const { schemas, calls } = setUp();
    const error = await rejection(call(schemas));
    expect(error).toBeInstanceOf(TypeError);
    expect((error as Error).message).toContain(`"${name}"`);
    expect(calls).toEqual([]);
  });

  const longest = `${"é".repeat(127)}x`;

  test.each(["a/b", "_a", "a..b", "a b", "a\u00a0b", "a\u2028b", "a\u0000", "a\u007f", "a\u0085", `${longest}x`])(
    "rejects the subject %j, as brokers do",
    (subject) => expect(() => text(subject)).toThrow(/^"subject" must /),
  );

  test.each(["a_", ".a.b.", "-", "a\\b", "a\ufeffb", "a\u200bb", "日本", longest])(
    "accepts the subject %j",
    (subject) => expect(text(subject).subject).toBe(subject),
  );

  test("rejects the type protobuf, and recommends bytes", async () => {
    const options = { type: "protobuf" as never, definition: "message A {}" };
    const { danube, calls } = scriptedClient();
    const schema = { subject: "s", encode: () => new Uint8Array(), ...options };
    await expect(danube.schemas.register("s", options)).rejects.toThrow(/^"type" cannot be "protobuf".* use "bytes"/);
    await expect(danube.createProducer({ topic, schema })).rejects.toThrow(/^"schema.type" cannot be "protobuf"/);
    expect(calls).toEqual([]);
    await danube.close();
  });
});

describe("registry calls", () => {
  test("retries calls to an unavailable broker until the timeout expires", async () => {
    let failures = 0;
    const { schemas } = setUp({
      getLatestSchema: () => {
        failures++;
        throw new CallFailure("unreachable", "cannot connect");
      },
    });
    const result = trackPromise(schemas.latest("s"));
    await vi.advanceTimersByTimeAsync(999);
    expect(result.state).toBe("pending");
    expect(failures).toBeGreaterThan(5);
    await vi.advanceTimersByTimeAsync(2);
    expect(result.value).toMatchObject({ code: "TIMEOUT", cause: { code: "UNAVAILABLE" } });
    expect(String(result.value)).toContain("cannot connect");
    expect(vi.getTimerCount()).toBe(0);
  });

  test("rejects pending and new calls with CLOSED when the client closes", async () => {
    const { schemas, closing } = setUp({ listSubjects: () => new Promise(() => {}) });
    const result = trackPromise(schemas.subjects());
    await vi.advanceTimersByTimeAsync(10);
    closing.abort();
    await vi.advanceTimersByTimeAsync(0);
    expect(result.value).toMatchObject({ code: "CLOSED" });
    expect(await rejection(schemas.subjects())).toMatchObject({ code: "CLOSED" });
    expect(vi.getTimerCount()).toBe(0);
  });

  test.each<[Code, string, string]>([
    [Code.InvalidArgument, "Invalid Avro schema: no", "SCHEMA_REJECTED"],
    [Code.FailedPrecondition, "schema is not backward compatible with subject 's': no", "SCHEMA_INCOMPATIBLE"],
    [Code.Unimplemented, "", "UNSUPPORTED"],
    [Code.PermissionDenied, 'no binding grants ManageSchema on SchemaSubject("s")', "PERMISSION_DENIED"],
  ])('maps status %s "%s" to %s without retrying', async (code, text, expected) => {
    const { schemas, count } = setUp({
      registerSchema: () => {
        throw status(code, text);
      },
    });
    expect(await rejection(schemas.register("s", { type: "string" }))).toMatchObject({ code: expected });
    expect(count("registerSchema")).toBe(1);
  });
});

/** The registry's response for subject `s`. */
const latest = () => ({
  schemaId: 7n,
  version: 1,
  schemaType: "string",
  compatibilityMode: "backward",
  tags: [],
  createdAt: 0n,
  schemaDefinition: new Uint8Array(),
});

describe("seed brokers", () => {
  test("fails over to the next seed broker", async () => {
    const queriedUrls: string[] = [];
    const fake = scriptedCluster({
      getLatestSchema: latest,
      registerSchema: (_, url) => {
        queriedUrls.push(url);
        if (url === "http://a:1") {
          throw status(Code.Internal, "metadata store: Unknown error occurred: raft propose failed: leader unknown");
        }
        return { schemaId: 7n, version: 1, isNewVersion: false, fingerprint: "f" };
      },
    });
    const registry = createRegistryClient({
      ...fake.cluster,
      seeds: createSeeds(["http://a:1", "http://b:1"]),
    }).registry;
    const register = () =>
      registry.register(
        "s",
        { type: "string", definition: "" },
        { description: "", createdBy: "", tags: [] },
        new AbortController().signal,
      );
    await register();
    await register();
    expect(queriedUrls).toEqual(["http://a:1", "http://b:1", "http://b:1"]);
  });
});

describe("topic schema calls", () => {
  const enforced = { schemaSubject: "s", validationPolicy: "enforce", enablePayloadValidation: true, schemaId: 7n };
  const options = { policy: "enforce", payloadValidation: true } as const;
  const changes: [string, (schemas: Schemas) => Promise<void>][] = [
    ["configureTopicSchema", (schemas) => schemas.configureTopic(topic, { subject: "s", ...options })],
    ["updateTopicValidationPolicy", (schemas) => schemas.validationPolicy(topic, options)],
  ];

  test.each(changes)("%s is sent once, and waits until the owner has the change", async (method, change) => {
    let stored = { ...enforced, enablePayloadValidation: false };
    const handlers = { [method]: () => ({}), getTopicSchemaConfig: () => stored };
    const { schemas, placement, calls } = setUp(handlers, { kind: "partitioned", partitions: 3 });
    placement.url = "http://b:1";
    const result = trackPromise(change(schemas));
    await vi.advanceTimersByTimeAsync(10);
    expect(result.state).toBe("pending");
    stored = enforced;
    await vi.advanceTimersByTimeAsync(20);
    expect(result.state).toBe("resolved");
    expect(calls.slice(1).map(({ method, target, request }) => [method, target.url, request["topicName"]])).toEqual([
      [method, "http://a:1", topic],
      ["getTopicSchemaConfig", "http://b:1", topic],
      ["getTopicSchemaConfig", "http://b:1", topic],
    ]);
  });

  test.each<[string, Handler]>([
    ["is unreachable", () => Promise.reject(new CallFailure("unreachable", "cannot connect"))],
    ["does not respond", () => new Promise(() => {})],
    ["has another client's settings", () => ({ ...enforced, validationPolicy: "warn" })],
  ])("a stored change succeeds if the owner %s", async (_, getTopicSchemaConfig) => {
    const { schemas } = setUp({ updateTopicValidationPolicy: () => ({}), getTopicSchemaConfig });
    const result = trackPromise(schemas.validationPolicy(topic, options));
    await vi.advanceTimersByTimeAsync(1_010);
    expect([result.state, vi.getTimerCount()]).toEqual(["resolved", 0]);
  });

  test("reads the validation options at the call", async () => {
    const { schemas, calls } = setUp({ updateTopicValidationPolicy: () => ({}), getTopicSchemaConfig: () => enforced });
    const mutable = { policy: "enforce" as const, payloadValidation: true };
    const updating = schemas.validationPolicy(topic, mutable);
    mutable.payloadValidation = false;
    await updating;
    expect(calls[1]?.request).toMatchObject({ enablePayloadValidation: true });
  });

  test("reports no schema ID for a subject that was deleted permanently", async () => {
    const { schemas } = setUp({ getTopicSchemaConfig: () => ({ ...enforced, schemaId: 0n }) });
    expect(await schemas.topicConfig(topic)).toEqual({ subject: "s", schemaId: undefined, ...options });
  });
});
