import { Code } from "@connectrpc/connect";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { createSeeds } from "../../../src/cluster/routing/seed-selector.ts";
import type { TopicLayout } from "../../../src/cluster/topics/partition-layout.ts";
import { createSchemas } from "../../../src/registry/create-schemas.ts";
import { createRegistryClient } from "../../../src/registry/registry-client.ts";
import type { Schemas } from "../../../src/registry/schemas.ts";
import { CallFailure } from "../../../src/transport/call-failure.ts";
import { rejection, trackPromise } from "../../support/outcomes.ts";
import { type Handler, protocolOf, scriptedCluster } from "../../support/scripted-cluster.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const topic = "/default/t";
const status = (code: Code, text: string) => new CallFailure("status", text, { status: code });

function setUp(handlers: Record<string, Handler> = {}, layout: TopicLayout = { kind: "plain" }) {
  const fake = scriptedCluster(handlers);
  const cluster = { ...fake.cluster, queryLayout: async () => layout, backoff: () => 50 };
  const closing = new AbortController();
  const schemas = createSchemas({
    cluster,
    protocol: protocolOf(cluster),
    registry: createRegistryClient(cluster),
    options: { createTimeoutMs: 1_000 },
    closing: closing.signal,
  });
  return { ...fake, closing, schemas };
}

describe("argument validation", () => {
  const invalidCases: [string, (schemas: Schemas) => Promise<unknown>][] = [
    ["subject", (schemas) => schemas.register("/a", { type: "string" })],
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
    ["topic", (schemas) => schemas.configureTopic("t", { subject: "s", policy: "warn" })],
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
    [Code.NotFound, "Schema not found for subject: s", "SCHEMA_NOT_FOUND"],
    [Code.Internal, "Failed to check compatibility: Schema metadata not found for subject: s", "SCHEMA_NOT_FOUND"],
    [Code.Internal, "Failed to register schema: Invalid Avro schema: no", "SCHEMA_REJECTED"],
    [Code.Internal, "Failed to register schema: Unknown schema type: x", "SCHEMA_REJECTED"],
    [Code.Internal, "Failed to register schema: Schema is not compatible with subject 's'", "SCHEMA_INCOMPATIBLE"],
    [Code.Unimplemented, "", "UNSUPPORTED"],
    [Code.PermissionDenied, "no binding grants ManageSchema on SchemaSubject(s)", "PERMISSION_DENIED"],
    [Code.InvalidArgument, "Invalid compatibility mode: x", "UNSUPPORTED"],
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
      registerSchema: (_, url) => {
        queriedUrls.push(url);
        if (url === "http://a:1") {
          throw status(Code.Internal, "Failed to register schema: Unknown error occurred: leader unknown");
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
  const config = () => ({
    schemaSubject: "s",
    validationPolicy: "enforce",
    enablePayloadValidation: true,
    schemaId: 0n,
  });

  test("retries on the new owner after the topic moves", async () => {
    const notOwnerError = status(Code.NotFound, "Topic '/default/t' not found on this broker");
    const { schemas, placement, calls } = setUp({
      updateTopicValidationPolicy: (_, url) => {
        if (url === "http://a:1") {
          placement.url = "http://b:1";
          throw notOwnerError;
        }
        return {};
      },
    });
    const result = trackPromise(schemas.validationPolicy(topic, { policy: "enforce", payloadValidation: true }));
    await vi.advanceTimersByTimeAsync(100);
    expect(result.state).toBe("resolved");
    expect(calls.map(({ target }) => target.url)).toEqual(["http://a:1", "http://b:1"]);
    expect(calls[1]?.request).toEqual({
      topicName: topic,
      validationPolicy: "enforce",
      enablePayloadValidation: true,
    });
  });

  test("reads the validation options at the call", async () => {
    const { schemas, calls } = setUp({ updateTopicValidationPolicy: () => ({}) });
    const options = { policy: "enforce" as const, payloadValidation: true };
    const updating = schemas.validationPolicy(topic, options);
    options.payloadValidation = false;
    await updating;
    expect(calls[0]?.request).toMatchObject({ enablePayloadValidation: true });
  });

  test("configures every partition", async () => {
    const layout = { kind: "partitioned", partitions: 3 } as const;
    const { schemas, calls } = setUp({ configureTopicSchema: () => ({}), getLatestSchema: latest }, layout);
    await schemas.configureTopic(topic, { subject: "s", policy: "warn" });
    const configured = calls.filter(({ method }) => method === "configureTopicSchema");
    expect(configured.map(({ request }) => request["topicName"])).toEqual([0, 1, 2].map((i) => `${topic}-part-${i}`));
  });

  test("rejects an unknown subject before configuring the topic", async () => {
    const missing = () => {
      throw status(Code.NotFound, "Schema not found for subject: s");
    };
    const { schemas, count } = setUp({ getLatestSchema: missing });
    const configuring = schemas.configureTopic(topic, { subject: "s", policy: "warn" });
    expect(await rejection(configuring)).toMatchObject({ code: "SCHEMA_NOT_FOUND" });
    expect(count("configureTopicSchema")).toBe(0);
  });

  test("stops retrying all partitions after the first permanent failure", async () => {
    const layout = { kind: "partitioned", partitions: 3 } as const;
    const { schemas, count } = setUp(
      {
        updateTopicValidationPolicy: ({ topicName }) => {
          throw topicName.endsWith("-1")
            ? status(Code.PermissionDenied, "no binding grants ManageSchema on Topic")
            : status(Code.Unavailable, "not now");
        },
      },
      layout,
    );
    const rejected = schemas.validationPolicy(topic, { policy: "warn" });
    expect(await rejection(rejected)).toMatchObject({ code: "PERMISSION_DENIED" });
    const before = count("updateTopicValidationPolicy");
    await vi.advanceTimersByTimeAsync(5_000);
    expect(count("updateTopicValidationPolicy")).toBe(before);
  });

  test("rejects an unknown topic with TOPIC_NOT_FOUND", async () => {
    const { schemas, calls } = setUp({}, { kind: "none" });
    expect(await rejection(schemas.topicConfig(topic))).toMatchObject({ code: "TOPIC_NOT_FOUND" });
    expect(calls).toEqual([]);
  });

  test("looks up the schema ID when the topic configuration omits the ID", async () => {
    const { schemas } = setUp({ getTopicSchemaConfig: config, getLatestSchema: latest });
    expect(await schemas.topicConfig(topic)).toEqual({
      subject: "s",
      schemaId: 7n,
      policy: "enforce",
      payloadValidation: true,
    });
    const withoutSchema = setUp({
      getTopicSchemaConfig: () => ({ ...config(), schemaSubject: "", validationPolicy: "warn" }),
    });
    expect(await withoutSchema.schemas.topicConfig(topic)).toMatchObject({ subject: undefined, schemaId: undefined });
  });
});

describe("read-after-write consistency", () => {
  test("register() waits until the new schema ID is visible on the broker", async () => {
    let seen = false;
    const { schemas, count } = setUp({
      registerSchema: () => ({ schemaId: 7n, version: 1, isNewVersion: true, fingerprint: "f" }),
      getSchema: () => {
        if (!seen) {
          throw status(Code.NotFound, "Schema not found for ID: 7");
        }
        return latest();
      },
    });
    const result = trackPromise(schemas.register("s", { type: "string" }));
    await vi.advanceTimersByTimeAsync(100);
    expect(result.state).toBe("pending");
    seen = true;
    await vi.advanceTimersByTimeAsync(20);
    expect(result).toMatchObject({ state: "resolved", value: { schemaId: 7n, version: 1 } });
    expect(count("getSchema")).toBeGreaterThan(3);
  });

  test("register() resolves even if GetSchema is denied", async () => {
    const { schemas } = setUp({
      registerSchema: () => ({ schemaId: 7n, version: 1, isNewVersion: true, fingerprint: "f" }),
      getSchema: () => {
        throw status(Code.PermissionDenied, "no binding grants ManageSchema on Cluster");
      },
      listVersions: () => ({ versions: [{ version: 1 }] }),
    });
    expect(await schemas.register("s", { type: "string" })).toMatchObject({ version: 1 });
  });

  test("register() does not poll for a version that already existed", async () => {
    const { schemas, count } = setUp({
      registerSchema: () => ({ schemaId: 7n, version: 1, isNewVersion: false, fingerprint: "f" }),
    });
    await schemas.register("s", { type: "string" });
    expect(count("getSchema")).toBe(0);
  });

  test("setCompatibility() waits until the new compatibility mode is visible", async () => {
    let mode = "backward";
    const { schemas } = setUp({
      setCompatibilityMode: () => ({}),
      getLatestSchema: () => ({ ...latest(), compatibilityMode: mode }),
    });
    const first = trackPromise(schemas.setCompatibility("s", "none"));
    await vi.advanceTimersByTimeAsync(100);
    expect(first.state).toBe("pending");
    mode = "none";
    await vi.advanceTimersByTimeAsync(20);
    expect(first.state).toBe("resolved");
    // The call timeout is 1 s here, which is shorter than the 2 s visibility wait.
    const pending = trackPromise(schemas.setCompatibility("s", "full"));
    await vi.advanceTimersByTimeAsync(990);
    expect(pending.state).toBe("pending");
    // The write succeeded, even though it never became visible.
    await vi.advanceTimersByTimeAsync(11);
    expect(pending.state).toBe("resolved");
  });

  test("delete() waits until the deleted version is no longer listed", async () => {
    let versions = [{ version: 1 }, { version: 2 }];
    const { schemas, handlers, count } = setUp({
      deleteSchemaVersion: () => ({}),
      getLatestSchema: latest,
      listVersions: () => ({ versions }),
    });
    const result = trackPromise(schemas.delete("s", 1));
    await vi.advanceTimersByTimeAsync(100);
    expect(result.state).toBe("pending");
    versions = [{ version: 2 }];
    await vi.advanceTimersByTimeAsync(20);
    expect(result.state).toBe("resolved");
    handlers["listVersions"] = () => {
      throw status(Code.NotFound, "Subject not found: s");
    };
    const listed = count("listVersions");
    await schemas.delete("s", 9);
    expect(count("listVersions")).toBe(listed + 1);
  });
});
