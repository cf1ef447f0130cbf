import { create, type DescMessage, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { Code, type ConnectError } from "@connectrpc/connect";
import { describe, expect, test } from "vitest";
import { ProducerRequestSchema as Current } from "../../../gen/danube/danube_api_pb.ts";
import { createProducer } from "../../../gen/danube/danube_api_wire.ts";
import { ProducerRequestSchema as V04 } from "../../../gen/danube_0_4/danube_api_pb.ts";
import { ProducerRequestSchema as V05 } from "../../../gen/danube_0_5/danube_api_pb.ts";
import { reliable } from "../../../src/cluster/topics/dispatch.ts";
import type { WarningEvent } from "../../../src/events.ts";
import { createProducerCall } from "../../../src/producer/setup/create-call.ts";
import type { ProducerSettings } from "../../../src/protocol/dialect.ts";
import { createRegistryClient } from "../../../src/registry/registry-client.ts";
import { json } from "../../../src/schema/json/json.ts";
import { bytes, defaultSchema, double, int64, text } from "../../../src/schema/primitives.ts";
import type { Schema, SchemaVersion } from "../../../src/schema/schema.ts";
import { decode } from "../../../src/testing/server/prost.ts";
import { CallFailure } from "../../../src/transport/call-failure.ts";
import type { Generation } from "../../../src/wire/generation.ts";
import { rejection } from "../../support/outcomes.ts";
import { type Handler, protocolOf, scriptedCluster } from "../../support/scripted-cluster.ts";

const target = { url: "http://a:1", behindProxy: undefined };
const limits = { timeoutMs: 1_000, signal: new AbortController().signal };
const baseProducer: ProducerSettings = {
  topic: "/default/t",
  name: "p",
  access: "shared",
  dispatch: "non-reliable",
  isDispatchKnown: false,
  retention: reliable(),
  isNew: true,
};

function setUp(pinnedVersion: Generation, handlers: Record<string, Handler> = {}) {
  const fake = scriptedCluster(handlers);
  const protocol = protocolOf(fake.cluster, pinnedVersion);
  const produce = (schema: Schema<never, unknown> = defaultSchema, options: Partial<ProducerSettings> = {}) =>
    createProducerCall(protocol, schema, schema.subject ? createRegistryClient(fake.cluster) : undefined)(
      target,
      { ...baseProducer, ...options },
      limits,
    );
  const request = () => fake.calls.findLast(({ method }) => method === "createProducer")?.request;
  const warnings = () => fake.events.filter((event): event is WarningEvent => event.type === "warning");
  return { ...fake, protocol, produce, request, warnings };
}

describe("protocol 0.4", () => {
  test("sends all retention options for a reliable topic", async () => {
    const { produce, request, warnings } = setUp("0.4");
    const options = { segmentSizeMb: 5, retention: "until-expired", retentionSeconds: 3_600 } as const;
    await produce(text("my_schema"), { dispatch: "reliable", retention: reliable(options), access: "exclusive" });
    expect(request()).toEqual({
      requestId: 0n,
      producerName: "p",
      topicName: "/default/t",
      schema: { name: "my_schema", typeSchema: 1, schemaData: new Uint8Array() },
      producerAccessMode: 1,
      dispatchStrategy: {
        strategy: 1,
        reliableOptions: { segmentSize: 5n, retentionPolicy: 1, retentionPeriod: 3_600n },
      },
    });
    expect(warnings()).toEqual([]);
  });

  test("sends default retention options if none are configured", async () => {
    const { produce, request } = setUp("0.4");
    await produce(defaultSchema, { dispatch: "reliable" });
    expect(request()?.["dispatchStrategy"]).toEqual({
      strategy: 1,
      reliableOptions: { segmentSize: 20n, retentionPolicy: 0, retentionPeriod: 86_400n },
    });
  });

  test("sends no retention options for a non-reliable topic", async () => {
    const { produce, request } = setUp("0.4");
    await produce();
    expect(request()?.["dispatchStrategy"]).toEqual({ strategy: 0 });
  });

  test("does not call GetSchema when creating a producer", async () => {
    const { produce, count } = setUp("0.4");
    await produce(text("s"), { isNew: false });
    expect(count("getSchema")).toBe(0);
  });

  test("sends explicit GetSchema calls one at a time", async () => {
    let open = 0;
    let maxInFlight = 0;
    const { protocol } = setUp("0.4", {
      async getSchema() {
        maxInFlight = Math.max(maxInFlight, ++open);
        await new Promise((resolve) => setTimeout(resolve, 2));
        open--;
        return { schema: { name: "s", typeSchema: 1, schemaData: new Uint8Array() } };
      },
    });
    const query = () =>
      protocol.withDialect(
        target,
        async (dialect) => dialect.topicSchema?.(target, "/default/t", limits),
        limits.signal,
      );
    const responses = await Promise.all([query(), query(), query(), query()]);
    expect(responses).toEqual(Array.from({ length: 4 }, () => ({ subject: "s", type: "string", definition: "" })));
    expect(maxInFlight).toBe(1);
  });
});

describe("protocol 0.5", () => {
  test("sends the dispatch strategy as an enum and warns once about ignored retention options", async () => {
    const { produce, request, warnings } = setUp("0.5");
    const retention = reliable({ segmentSizeMb: 5 });
    await produce(defaultSchema, { access: "exclusive", retention });
    expect(request()).toMatchObject({ dispatchStrategy: 0, producerAccessMode: 1 });
    await produce(defaultSchema, { name: "q", dispatch: "reliable", retention });
    expect(request()).toMatchObject({
      schema: { name: "bytes_schema", typeSchema: 0 },
      dispatchStrategy: 1,
      producerAccessMode: 0,
    });
    expect(warnings().map(({ code }) => code)).toEqual(["RETENTION_IGNORED"]);
    expect(warnings()[0]?.message).toContain("wal_cloud.wal.retention");
  });

  const schemaHandlers = (name: string, typeSchema: number, data = ""): Record<string, Handler> => ({
    getSchema: () => ({ schema: { name, typeSchema, schemaData: new TextEncoder().encode(data) } }),
  });
  const existing = { isNew: false };

  test("rejects with SCHEMA_MISMATCH if the topic has a different schema", async () => {
    for (const [handlers, schema] of [
      [schemaHandlers("other", 1), text("mine")],
      [schemaHandlers("mine", 2), text("mine")],
    ] as const) {
      const { produce, count } = setUp("0.5", handlers);
      expect(await rejection(produce(schema, existing))).toMatchObject({ code: "SCHEMA_MISMATCH" });
      expect(count("createProducer")).toBe(0);
    }
  });

  test("accepts a topic that has a matching schema or no schema", async () => {
    for (const [handlers, expected] of [
      [schemaHandlers("mine", 1), []],
      [schemaHandlers("bytes_schema", 0), ["SCHEMA_DIFFERS"]],
    ] as const) {
      const { produce, warnings } = setUp("0.5", handlers);
      await produce(text("mine"), existing);
      expect(warnings().map(({ code }) => code)).toEqual(expected);
    }
  });

  test("warns if the producer's JSON Schema differs from the topic's schema", async () => {
    const handlers = schemaHandlers("orders", 3, '{ "type": "object" }');
    const { produce, warnings } = setUp("0.5", handlers);
    await produce(json("orders", { schema: { type: "object" } }), existing);
    await produce(json("orders"), existing);
    expect(warnings()).toEqual([]);
    await produce(json("orders", { schema: { type: "array" } }), existing);
    expect(warnings().map(({ code }) => code)).toEqual(["SCHEMA_DIFFERS"]);
  });

  test("rejects a different schema definition if an exact match is required", async () => {
    const exact = (definition: string): Schema<never, unknown> => ({
      subject: "rows",
      type: "avro",
      definition,
      exact: true,
      encode: () => new Uint8Array(),
    });
    const { produce } = setUp("0.5", schemaHandlers("rows", 0, '"string"'));
    await produce(exact('"string"'), existing);
    expect(await rejection(produce(exact('"long"'), existing))).toMatchObject({ code: "SCHEMA_MISMATCH" });
  });

  test("creates the producer if GetSchema does not find the topic", async () => {
    const { produce, count } = setUp("0.5", {
      getSchema() {
        throw new CallFailure("status", "Unable to find the requested topic", { status: Code.NotFound });
      },
    });
    await produce(text("s"), existing);
    expect(count("createProducer")).toBe(1);
  });

  test("does not call GetSchema for a producer without a schema", async () => {
    const { produce, count } = setUp("0.5", schemaHandlers("other", 1));
    await produce(defaultSchema, existing);
    expect(count("getSchema")).toBe(0);
  });
});

describe("protocol 0.6", () => {
  const registered = {
    schemaId: 7n,
    version: 1,
    subject: "s",
    schemaType: "string",
    schemaDefinition: new Uint8Array(),
  };
  const handlers: Record<string, Handler> = { getLatestSchema: () => ({ ...registered, tags: [] }) };

  test("warns once that the options of reliable() are ignored", async () => {
    const { produce, warnings } = setUp("0.6");
    const retention = reliable({ retentionSeconds: 5 });
    await produce(defaultSchema, { dispatch: "reliable", retention });
    await produce(defaultSchema, { name: "q", dispatch: "reliable", retention });
    expect(warnings().map(({ code }) => code)).toEqual(["RETENTION_IGNORED"]);
  });

  test("calls CreateProducer once for a new topic with a schema", async () => {
    const { produce, count } = setUp("0.6", handlers);
    await produce(text("s"), { isNew: true });
    expect(count("createProducer")).toBe(1);
  });

  test("caches the schema until a schema-related failure occurs", async () => {
    let fails = 0;
    const { cluster, count } = setUp("0.6", {
      ...handlers,
      createProducer() {
        if (fails-- > 0) {
          throw new CallFailure("status", "schema subject 's' is not registered", { status: Code.Internal });
        }
        return { producerId: 1n };
      },
    });
    const createProducer = createProducerCall(protocolOf(cluster, "0.6"), text("s"), createRegistryClient(cluster));
    const options = { ...baseProducer, isNew: false };
    await createProducer(target, options, limits);
    await createProducer(target, options, limits);
    expect(count("getLatestSchema")).toBe(1);
    fails = 1;
    await rejection(createProducer(target, options, limits));
    await createProducer(target, options, limits);
    expect(count("getLatestSchema")).toBe(2);
  });
});

describe.each(["0.4", "0.5"] as const)("inline schemas in protocol %s", (generation) => {
  test.each<[string, Schema<never, unknown>, [name: string, type: number, data: string]]>([
    ["default", defaultSchema, ["bytes_schema", 0, ""]],
    ["bytes", bytes("b"), ["b", 0, ""]],
    ["text", text("t"), ["t", 1, ""]],
    ["int64", int64("n"), ["n", 2, ""]],
    ["json", json("j"), ["j", 3, "{}"]],
    ["JSON Schema", json("j", { schema: { type: "object" } }), ["j", 3, '{"type":"object"}']],
    ["custom", { subject: "own", encode: () => new Uint8Array() }, ["own", 0, ""]],
  ])("sends the %s schema inline", async (_, schema, [name, typeSchema, data]) => {
    const { produce, request, warnings } = setUp(generation);
    const { schemaTag } = await produce(schema);
    expect(request()?.["schema"]).toEqual({ name, typeSchema, schemaData: new TextEncoder().encode(data) });
    expect(schemaTag).toBeUndefined();
    expect(warnings()).toEqual([]);
  });

  test("encodes int64 values as decimal strings", async () => {
    const { codec } = await setUp(generation).produce(int64("n"));
    const encode = codec.encode as (value: bigint) => Uint8Array;
    expect(new TextDecoder().decode(encode(-9_223_372_036_854_775_808n))).toBe("-9223372036854775808");
    expect(int64("n").beforeRegistry?.decode?.(encode(42n))).toBe(42n);
  });

  test('falls back to the "bytes" schema type if the requested type is unsupported', async () => {
    const { produce, request, warnings } = setUp(generation);
    await produce(double("d"));
    expect(request()?.["schema"]).toMatchObject({ name: "d", typeSchema: 0 });
    expect(warnings().map(({ code }) => code)).toEqual(["SCHEMA_DIFFERS"]);
  });

  test("rejects schema versions above 1 with UNSUPPORTED", async () => {
    const { produce, count } = setUp(generation);
    for (const version of [2, { min: 2 }]) {
      expect(await rejection(produce(text("t", { version })))).toMatchObject({ code: "UNSUPPORTED" });
    }
    await produce(text("t", { version: 1 }));
    await produce(text("t", { version: "latest" }));
    expect(count("createProducer")).toBe(2);
  });
});

// Protocol detection relies on brokers failing to decode the requests of other versions.
describe("CreateProducer requests across protocol versions", () => {
  const v04 = (init: MessageInitShape<typeof V04>) => toBinary(V04, create(V04, init));
  const v05 = (init: MessageInitShape<typeof V05>) => toBinary(V05, create(V05, init));
  const names = { producerName: "p", topicName: "/default/t" };
  const rejectionOf = (schema: DescMessage, request: Uint8Array) => {
    try {
      decode(schema, request);
      return "read";
    } catch (error) {
      return (error as ConnectError).rawMessage.replace(/.*message: /, "");
    }
  };

  test("later protocol versions cannot decode a 0.4 request", () => {
    const request = v04({ ...names, schema: { name: "s" }, dispatchStrategy: { strategy: 0 } });
    for (const schema of [V05, Current]) {
      expect(rejectionOf(schema, request)).toBe(
        "ProducerRequest.dispatch_strategy: invalid wire type: LengthDelimited (expected Varint)",
      );
    }
  });

  test("other protocol versions cannot decode a 0.5 request", () => {
    const request = v05({ ...names, schema: { name: "s", schemaData: new Uint8Array() }, dispatchStrategy: 0 });
    expect(rejectionOf(V04, request)).toContain("dispatch_strategy: invalid wire type: Varint");
    expect(rejectionOf(Current, request)).toContain("version_ref: ProducerRequest.schema_ref: invalid wire type");
  });

  test.each([
    ["no schema", undefined],
    ["the latest schema version", text("s")],
    ["a minimum schema version", text("s", { version: { min: 2 } })],
    ["a pinned schema version", text("s", { version: 2 })],
  ] as const)("older protocol versions do not misread a 0.6 request with %s", async (_, schema) => {
    const version = schema?.version === undefined ? 1 : 2;
    const registered = {
      schemaId: 7n,
      version,
      subject: "s",
      schemaType: "string",
      schemaDefinition: new Uint8Array(),
      tags: [],
    };
    for (const dispatch of ["reliable", "non-reliable"] as const) {
      const { produce, request } = setUp("0.6", { getLatestSchema: () => registered });
      await produce(schema ?? defaultSchema, { dispatch, isNew: false });
      const bytes = createProducer.input.encode(request() as never);
      expect(rejectionOf(V04, bytes)).toContain("invalid wire type: Varint");
      if (schema) {
        expect(rejectionOf(V05, bytes)).toContain("schema_data: ProducerRequest.schema: invalid wire type: Varint");
      } else {
        // 0.5 reads this request correctly: no schema, and the same dispatch.
        expect(decode(V05, bytes)).toMatchObject({ dispatchStrategy: dispatch === "reliable" ? 1 : 0 });
        expect(decode(V05, bytes)).not.toHaveProperty("schema");
      }
      const expectedRef = schema && { subject: "s", versionRef: referenceOf(schema.version) };
      if (expectedRef) {
        expect(decode(Current, bytes).schemaRef).toMatchObject(expectedRef);
      }
    }
  });
});

function referenceOf(version: SchemaVersion | undefined) {
  return version === undefined || version === "latest"
    ? { case: "useLatest", value: true }
    : typeof version === "number"
      ? { case: "pinnedVersion", value: version }
      : { case: "minVersion", value: version.min };
}
