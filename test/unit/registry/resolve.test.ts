import { Code } from "@connectrpc/connect";
import { beforeEach, describe, expect, test, vi } from "vitest";
import { createRegistry } from "../../../src/registry/registry.ts";
import { createSchemaResolver } from "../../../src/registry/resolve.ts";
import { avro } from "../../../src/schema/avro/avro.ts";
import { fingerprintOf } from "../../../src/schema/fingerprint.ts";
import { withInternals } from "../../../src/schema/internals.ts";
import type { Schema } from "../../../src/schema/schema.ts";
import { sha256, toCanonicalJson } from "../../../src/testing/schema/json.ts";
import { CallFailure } from "../../../src/transport/call-failure.ts";
import { rejection, settled, trackPromise } from "../../support/outcomes.ts";
import { type Handler, scriptedCluster } from "../../support/scripted-cluster.ts";

beforeEach(() => void vi.useRealTimers());

const status = (code: Code, text: string) => new CallFailure("status", text, { status: code });
const encode = () => new Uint8Array();
const compareWithMisreads = (misreads: string[]) =>
  withInternals({ subject: "orders", encode, compare: () => [] }, { compare: { misreads: () => misreads } }).compare;

/** A registry with one subject, `orders`, whose versions 1, 2, … have the given definitions. */
function registryOf(...definitions: string[]) {
  const state = { definitions, type: "json_schema", incompatible: false, id: 7n, deleted: new Set<number>() };
  const found = (version: number) => ({
    subject: "orders",
    schemaId: state.id,
    version,
    schemaType: state.type,
    schemaDefinition: new TextEncoder().encode(state.definitions[version - 1]),
    createdAt: 5n,
    compatibilityMode: "backward",
    tags: [],
  });
  const fingerprintIn = (version: number) => sha256(toCanonicalJson(JSON.parse(state.definitions[version - 1] || "0")));
  const missing = () => {
    throw status(Code.NotFound, "subject 'orders' not found");
  };
  const fake = scriptedCluster({
    getLatestSchema: () => {
      const version = state.definitions.findLastIndex((_, i) => !state.deleted.has(i + 1)) + 1;
      return version > 0 ? found(version) : missing();
    },
    getSchema: ({ version }) => (version <= state.definitions.length ? found(version) : missing()),
    listVersions: () => ({
      versions: (state.definitions.length > 0 ? state.definitions : missing())
        .map((_, i) => ({ ...found(i + 1), fingerprint: fingerprintIn(i + 1) }))
        .filter(({ version }) => !state.deleted.has(version)),
    }),
    registerSchema: ({ schemaDefinition, schemaType }) => {
      const definition = new TextDecoder().decode(schemaDefinition);
      if (state.incompatible) {
        throw status(Code.FailedPrecondition, "schema is not backward compatible with subject 'orders': no");
      }
      const fingerprint = sha256(toCanonicalJson(JSON.parse(definition || "0")));
      const existingVersion =
        state.definitions.findIndex((text, i) => text === definition && !state.deleted.has(i + 1)) + 1;
      if (existingVersion === 0) {
        state.type = schemaType;
      }
      const version = existingVersion || state.definitions.push(definition);
      return { schemaId: state.id, version, isNewVersion: existingVersion === 0, fingerprint };
    },
  });
  const resolver = createSchemaResolver(createRegistry(fake.cluster), fake.cluster.events, fake.cluster.sweeper);
  const resolve = (schema: Partial<Schema<never, unknown>>) =>
    resolver.resolve({ subject: "orders", type: "json_schema", encode, ...schema }, new AbortController().signal);
  const warnings = () =>
    fake.events.filter(({ type }) => type === "warning").map((event) => (event as { code: string }).code);
  return { ...fake, state, resolver, resolve, warnings };
}

describe("an existing subject", () => {
  test("resolves to the latest version without registering a schema", async () => {
    const { resolve, count } = registryOf('{"a":1}', '{"b":1}');
    expect(await resolve({})).toMatchObject({
      schemaId: 7n,
      version: 2,
      reference: { subject: "orders", useLatest: true },
    });
    expect([count("getLatestSchema"), count("registerSchema"), count("getSchema")]).toEqual([1, 0, 0]);
  });

  test("looks up a pinned version only once", async () => {
    const { resolve, count } = registryOf('{"a":1}', '{"b":1}', '{"c":1}');
    expect(await resolve({ version: 2 })).toMatchObject({
      version: 2,
      reference: { pinnedVersion: 2 },
    });
    expect(await resolve({ version: 2 })).toMatchObject({ version: 2 });
    expect(await resolve({ version: 3 })).toMatchObject({ version: 3 });
    expect([count("getLatestSchema"), count("listVersions"), count("getSchema")]).toEqual([1, 1, 0]);
  });

  test("resolves to the latest version if a minimum version is specified", async () => {
    const { resolve } = registryOf('{"a":1}', '{"b":1}');
    for (const min of [1, 2]) {
      expect(await resolve({ version: { min } })).toMatchObject({
        version: 2,
        reference: { minVersion: min },
      });
    }
    expect(await rejection(resolve({ version: { min: 3 } }))).toMatchObject({ code: "SCHEMA_NOT_FOUND" });
    expect(await rejection(resolve({ version: 99 }))).toMatchObject({
      code: "SCHEMA_NOT_FOUND",
      message: expect.stringContaining("version 99 of orders not found"),
    });
  });

  test("rejects a different schema type with SCHEMA_MISMATCH", async () => {
    const { resolve } = registryOf('{"a":1}');
    expect(await rejection(resolve({ type: "avro" }))).toMatchObject({ code: "SCHEMA_MISMATCH" });
    expect(await rejection(resolve({ type: undefined }))).toMatchObject({ code: "SCHEMA_MISMATCH" });
  });
});

describe("a schema with a definition", () => {
  test("resolves to the newest version with an equivalent definition", async () => {
    const { resolve, warnings } = registryOf('{"a":1,"z":1}', '{"b":1}');
    expect(await resolve({ definition: '{ "z": 1, "a": 1 }' })).toMatchObject({ version: 1 });
    expect(await resolve({ definition: '{"b":1}' })).toMatchObject({ version: 2 });
    expect(warnings()).toEqual([]);
  });

  test("does not match a deleted version", async () => {
    const { resolve, state, warnings } = registryOf('{"a":1}', '{"b":1}');
    state.deleted.add(1);
    expect(await resolve({ definition: '{"a":1}' })).toMatchObject({ version: 2 });
    expect(warnings()).toEqual(["SCHEMA_DIFFERS"]);
  });

  test("falls back to the latest version with a warning if no version matches", async () => {
    const { resolve, state, warnings } = registryOf('{"a":1}');
    expect(await resolve({ definition: '{"c":1}' })).toMatchObject({ version: 1 });
    expect(state.definitions).toEqual(['{"a":1}']);
    expect(warnings()).toEqual(["SCHEMA_DIFFERS"]);
  });

  test("rejects with SCHEMA_MISMATCH if an exact match is required and no version matches", async () => {
    const { resolve } = registryOf('{"a":1}');
    expect(await rejection(resolve({ definition: '{"c":1}', exact: true }))).toMatchObject({ code: "SCHEMA_MISMATCH" });
  });

  test('resolves to the latest version if the "version" option is "latest"', async () => {
    const { resolve, warnings } = registryOf('{"a":1}', '{"b":1}');
    expect(await resolve({ definition: '{"a":1}', version: "latest" })).toMatchObject({ version: 2 });
    expect(warnings()).toEqual([]);
  });
});

describe("if a listed version is deleted permanently before it is fetched", () => {
  function withoutHistory() {
    const registry = registryOf('{"a":1}', '{"b":1}');
    registry.handlers["getSchema"] = () => {
      throw status(Code.NotFound, "version 1 of subject 'orders' not found");
    };
    return registry;
  }

  test("a producer of an older version starts without the check for misread values", async () => {
    const compare = compareWithMisreads(["misread"]);
    expect(await withoutHistory().resolve({ definition: '{"a":1}', compare })).toMatchObject({ version: 1 });
  });

  test('"evolve" compares with the latest version', async () => {
    const evolve = (reasons: string[]) =>
      withoutHistory().resolve({ register: "evolve", definition: '{"c":1}', compare: () => reasons });
    await expect(evolve(["broken"])).rejects.toThrow("(messages of version 2: broken)");
    expect(await evolve([])).toMatchObject({ version: 3 });
  });
});

describe("a subject that does not exist", () => {
  test("registers the definition as version 1", async () => {
    const { resolve, calls, state } = registryOf();
    expect(await resolve({ definition: '{"a":1}' })).toMatchObject({ schemaId: 7n, version: 1 });
    expect(state.definitions).toEqual(['{"a":1}']);
    expect(calls.find(({ method }) => method === "registerSchema")?.request).toMatchObject({
      subject: "orders",
      schemaType: "json_schema",
      createdBy: "danube-js",
    });
  });

  test("registers an empty JSON Schema if there is no definition", async () => {
    const { resolve, state } = registryOf();
    await resolve({});
    expect(state.definitions).toEqual(["{}"]);
  });

  test("rejects with SCHEMA_NOT_FOUND if the requested version cannot be registered", async () => {
    const { resolve, count } = registryOf();
    expect(await rejection(resolve({ register: false }))).toMatchObject({ code: "SCHEMA_NOT_FOUND" });
    expect(count("registerSchema")).toBe(0);
    expect(await rejection(resolve({ version: 2 }))).toMatchObject({ code: "SCHEMA_NOT_FOUND" });
    expect(await rejection(resolve({ version: { min: 2 } }))).toMatchObject({ code: "SCHEMA_NOT_FOUND" });
    expect(count("registerSchema")).toBe(0);
    expect(await resolve({ version: { min: 1 } })).toMatchObject({ version: 1 });
  });

  test("registers version 1 for a producer that is pinned to it", async () => {
    expect(await registryOf().resolve({ version: 1 })).toMatchObject({ version: 1 });
  });

  test("revives a deleted subject, unless the producer could not use the new version", async () => {
    const { resolve, state, count } = registryOf('{"a":1}');
    state.deleted.add(1);
    expect(await rejection(resolve({ definition: '{"a":1}', version: 1 }))).toMatchObject({ code: "SCHEMA_NOT_FOUND" });
    expect(count("registerSchema")).toBe(0);
    expect(await resolve({ definition: '{"a":1}' })).toMatchObject({ version: 2 });
  });

  test("uses the schema version that another client registered concurrently", async () => {
    const { resolve, state, handlers, warnings } = registryOf();
    const latest = handlers["getLatestSchema"];
    handlers["getLatestSchema"] = () => {
      handlers["getLatestSchema"] = latest as () => unknown;
      state.definitions.push('{"theirs":1}');
      state.incompatible = true;
      throw status(Code.NotFound, "subject 'orders' not found");
    };
    expect(await resolve({ definition: '{"ours":1}' })).toMatchObject({ version: 1 });
    expect(warnings()).toEqual(["SCHEMA_DIFFERS"]);
  });

  test("registers the schema only once for concurrent producers", async () => {
    const { resolve, count } = registryOf();
    const all = await Promise.all(Array.from({ length: 10 }, () => resolve({ definition: '{"a":1}' })));
    expect(new Set(all.map((entry) => entry?.version))).toEqual(new Set([1]));
    expect(count("registerSchema")).toBe(1);
  });
});

describe("evolve", () => {
  test("does not fetch the version that it has just added", async () => {
    const { resolve, count } = registryOf('{"a":1}');
    const compare = compareWithMisreads([]);
    expect(await resolve({ register: "evolve", definition: '{"b":1}', compare })).toMatchObject({ version: 2 });
    expect(count("getSchema")).toBe(0);
  });

  test("still compares with older versions if one of them cannot be fetched yet", async () => {
    const { resolve, handlers } = registryOf('{"a":1}', '{"b":1}', '{"c":1}');
    const get = handlers["getSchema"] as Handler;
    handlers["getSchema"] = (request, url) => get(request.version === 2 ? { version: 9 } : request, url);
    const compare = (reader: string, writer: string) => (reader === '{"d":1}' && writer === '{"a":1}' ? ["no"] : []);
    await expect(resolve({ register: "evolve", definition: '{"d":1}', compare })).rejects.toThrow("version 1: no");
  });

  test("registers a definition only if the definition is new", async () => {
    const { resolve, state } = registryOf('{"a":1}');
    expect(await resolve({ register: "evolve", definition: '{"b":1}' })).toMatchObject({ version: 2 });
    expect(await resolve({ register: "evolve", definition: '{"a":1}' })).toMatchObject({ version: 1 });
    expect(state.definitions).toHaveLength(2);
  });

  test("rejects an incompatible definition with SCHEMA_INCOMPATIBLE", async () => {
    const { resolve, state } = registryOf('{"a":1}');
    state.incompatible = true;
    expect(await rejection(resolve({ register: "evolve", definition: '{"b":1}' }))).toMatchObject({
      code: "SCHEMA_INCOMPATIBLE",
      retryable: false,
    });
  });

  test('resolves to the requested version when "register" is "evolve"', async () => {
    const { resolve } = registryOf('{"a":1}');
    const evolving = { register: "evolve", definition: '{"b":1}' } as const;
    expect(await resolve({ ...evolving, version: 1 })).toMatchObject({ version: 1 });
    expect(await resolve({ ...evolving, version: "latest" })).toMatchObject({ version: 2 });
  });
});

test("rejects with the last failure when aborted during retries", async () => {
  vi.useFakeTimers();
  const { resolver, handlers } = registryOf();
  handlers["getLatestSchema"] = () => {
    throw new CallFailure("unreachable", "cannot connect to http://a:1");
  };
  const controller = new AbortController();
  const schema = { subject: "orders", encode };
  const result = trackPromise(resolver.resolve(schema, controller.signal));
  await vi.advanceTimersByTimeAsync(10);
  controller.abort();
  await settled();
  expect(result).toMatchObject({ state: "rejected", value: { code: "UNAVAILABLE" } });
});

describe("schema matching", () => {
  test('rejects a requested version whose definition differs if "exact" is set', async () => {
    const { resolve } = registryOf('{"a":1}', '{"b":1}');
    const exact = { definition: '{"a":1}', exact: true };
    expect(await resolve({ ...exact, version: 1 })).toMatchObject({ version: 1 });
    for (const version of [2, "latest", { min: 1 }] as const) {
      expect(await rejection(resolve({ ...exact, version }))).toMatchObject({ code: "SCHEMA_MISMATCH" });
    }
  });

  test("checks the schema type before registering", async () => {
    const { resolve, count } = registryOf('{"a":1}');
    const other = { type: "avro", register: "evolve", definition: '"string"' } as const;
    expect(await rejection(resolve(other))).toMatchObject({ code: "SCHEMA_MISMATCH" });
    // Without a definition there is nothing to evolve to.
    expect(await resolve({ register: "evolve" })).toMatchObject({ version: 1 });
    expect(count("registerSchema")).toBe(0);
  });
});

describe("caching", () => {
  test("does not return a deleted version after the subject changes", async () => {
    const { resolve, resolver, state } = registryOf('{"a":1}', '{"b":1}');
    expect(await resolve({ version: 1 })).toMatchObject({ version: 1 });
    state.deleted.add(1);
    resolver.invalidate("orders");
    expect(await rejection(resolve({ version: 1 }))).toMatchObject({ code: "SCHEMA_NOT_FOUND" });
  });

  test("does not cache a stale response if the subject changes during the request", async () => {
    const { resolve, resolver, state, handlers } = registryOf('{"a":1}');
    const latest = handlers["getLatestSchema"] as Handler;
    const slow = Promise.withResolvers<void>();
    const old = latest({}, "http://a:1");
    handlers["getLatestSchema"] = () => slow.promise.then(() => old);
    const before = resolve({});
    await settled();
    handlers["getLatestSchema"] = latest;
    state.definitions.push('{"b":1}');
    resolver.invalidate("orders");
    // Neither joins the in-flight request nor caches its result.
    expect(await resolve({})).toMatchObject({ version: 2 });
    slow.resolve();
    expect(await before).toMatchObject({ version: 1 });
    expect(await resolve({})).toMatchObject({ version: 2 });
  });

  test("caches the latest version for one second or until the subject changes", async () => {
    vi.useFakeTimers();
    const { resolve, resolver, state, count } = registryOf('{"a":1}');
    await resolve({});
    await resolve({});
    expect(count("getLatestSchema")).toBe(1);
    state.definitions.push('{"b":1}');
    resolver.invalidate("orders");
    expect(await resolve({})).toMatchObject({ version: 2 });
    state.definitions.push('{"c":1}');
    expect(await resolve({})).toMatchObject({ version: 2 });
    vi.advanceTimersByTime(1_000);
    expect(await resolve({})).toMatchObject({ version: 3 });
  });

  test("makes no registry calls for a schema without a subject", async () => {
    const { resolve, calls } = registryOf();
    expect(await resolve({ subject: undefined })).toBeUndefined();
    expect(calls).toEqual([]);
  });
});

describe("an Avro definition with the fingerprint of the latest version", () => {
  const record = (field: object) => JSON.stringify({ type: "record", name: "R", fields: [{ name: "a", ...field }] });
  const uuid = { type: "string", logicalType: "uuid" };

  async function resolve(field: object, version?: number) {
    const registered = record({ type: uuid });
    const latest = {
      version: 1,
      schemaType: "avro",
      schemaDefinition: new TextEncoder().encode(registered),
      fingerprint: await fingerprintOf("avro", registered),
      tags: [],
    };
    const { cluster } = scriptedCluster({
      getLatestSchema: () => latest,
      listVersions: () => ({ versions: [latest] }),
    });
    const resolver = createSchemaResolver(createRegistry(cluster), cluster.events, cluster.sweeper);
    const schema = avro("orders", { schema: record(field), encoding: "datum", version });
    return resolver.resolve(schema, new AbortController().signal);
  }

  test.each([undefined, 1])("matches if only a field's doc differs (version: %s)", async (version) => {
    expect(await resolve({ type: uuid, doc: "The ID" }, version)).toMatchObject({ version: 1 });
  });

  test("does not match if a custom attribute differs", async () => {
    expect(await rejection(resolve({ type: { ...uuid, unit: "ms" } }))).toMatchObject({ code: "SCHEMA_MISMATCH" });
  });

  test("does not match if it is encoded differently", async () => {
    const type = { ...uuid, type: "fixed", name: "Id", size: 16 };
    expect(await rejection(resolve({ type }))).toMatchObject({ code: "SCHEMA_MISMATCH" });
  });
});
