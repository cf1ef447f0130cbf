import { Code } from "@connectrpc/connect";
import { describe, expect, test } from "vitest";
import { DispatchStrategy } from "../../../gen/danube/danube_api_pb.ts";
import { ErrorType, RetentionPolicy, Schema_TypeSchema as Type } from "../../../gen/danube_0_4/danube_api_pb.ts";
import { failure, startLegacyBroker } from "./generations.ts";

const topicName = "/default/t";
const identity = { producerName: "p", topicName };
const schema = { name: "s", typeSchema: Type.String };
const reliableOptions = {
  segmentSize: 20n,
  retentionPolicy: RetentionPolicy.RetainUntilExpire,
  retentionPeriod: 3_600n,
};
const form04 = { ...identity, schema, dispatchStrategy: { strategy: DispatchStrategy.Reliable, reliableOptions } };
const form05 = {
  ...identity,
  schema: { ...schema, schemaData: new Uint8Array() },
  dispatchStrategy: DispatchStrategy.Reliable,
};
const form06 = { ...identity, dispatchStrategy: DispatchStrategy.Reliable };
const created = "The topic metadata was created, need to redo the lookup to find the correct broker";
const prost = "failed to decode Protobuf message: ";
const enumForMessage = `${prost}ProducerRequest.dispatch_strategy: invalid wire type: Varint (expected LengthDelimited)`;
const messageForEnum = `${prost}ProducerRequest.dispatch_strategy: invalid wire type: LengthDelimited (expected Varint)`;
const schemaForReference = `${prost}SchemaReference.version_ref: ProducerRequest.schema_ref: invalid wire type: LengthDelimited (expected Varint)`;
const referenceForSchema = `${prost}Schema.schema_data: ProducerRequest.schema: invalid wire type: Varint (expected LengthDelimited)`;
const needsSchema = "Unable to create a topic without specifying the Schema";
/** An undefined enum value. */
const unknownStrategy = 9 as DispatchStrategy;

describe("0.4", () => {
  test("stores the topic's creation settings", async () => {
    await using fixture = await startLegacyBroker({ generation: "0.4" });
    const { calls, settle, broker } = fixture;
    expect(await failure(calls.create04(form04))).toEqual([Code.Unavailable, created, ErrorType.SERVICE_NOT_READY]);
    await settle(() => calls.create04(form04));
    expect(broker.topics()).toMatchObject([
      {
        topic: topicName,
        dispatch: "reliable",
        schema: { name: "s", type: "string", definition: "" },
        retention: { segmentSizeMb: 20, retention: "until-expired", retentionSeconds: 3_600 },
      },
    ]);
  });

  test("silently creates a non-reliable topic if the request omits the reliable dispatch options", async () => {
    await using fixture = await startLegacyBroker({ generation: "0.4" });
    const { calls, settle, broker } = fixture;
    const dispatchStrategy = { strategy: DispatchStrategy.Reliable };
    await settle(() => calls.create04({ ...identity, schema, dispatchStrategy }));
    expect(broker.topics()[0]).toMatchObject({ dispatch: "non-reliable" });
    expect(broker.topics()[0]).not.toHaveProperty("retention");
  });

  test("ignores mismatches between the request and the settings of an existing topic", async () => {
    await using fixture = await startLegacyBroker({ generation: "0.4" });
    const { calls, settle, broker } = fixture;
    await settle(() => calls.create04(form04));
    await calls.create04({
      ...identity,
      schema: { name: "other", typeSchema: Type.JSON },
      dispatchStrategy: { strategy: 0 },
    });
    await calls.create04(identity);
    await calls.create04({ ...identity, dispatchStrategy: { strategy: unknownStrategy } });
    expect(broker.topics()).toMatchObject([{ dispatch: "reliable", schema: { name: "s" } }]);
  });

  test("requires a schema and a dispatch strategy for a new topic", async () => {
    await using fixture = await startLegacyBroker({ generation: "0.4" });
    const { create04 } = fixture.calls;
    const { InvalidArgument } = Code;
    const missing = "Dispatch strategy is missing";
    const unknown = "Unable to create a topic with the specified dispatch strategy";
    expect(await failure(create04({ ...identity, dispatchStrategy: { strategy: 0 } }))).toEqual([
      InvalidArgument,
      needsSchema,
      0,
    ]);
    expect(await failure(create04({ ...identity, schema }))).toEqual([InvalidArgument, missing, 0]);
    const request = { ...identity, schema, dispatchStrategy: { strategy: unknownStrategy } };
    expect(await failure(create04(request))).toEqual([InvalidArgument, unknown, 0]);
    // This error has no trailer.
    expect(await failure(create04({ ...form04, topicName: "/none/t" }))).toEqual([
      Code.Unavailable,
      "Unable to find the namespace none, the topic can be created only for an exisiting namespace",
    ]);
    expect(fixture.broker.topics()).toEqual([]);
  });

  test("cannot decode requests that use a later protocol version", async () => {
    await using fixture = await startLegacyBroker({ generation: "0.4" });
    const { create05, create06 } = fixture.calls;
    expect(await failure(create05(form05))).toEqual([Code.Internal, enumForMessage]);
    expect(await failure(create05({ ...form05, dispatchStrategy: 0 }))).toEqual([Code.Internal, enumForMessage]);
    expect(await failure(create06(form06))).toEqual([Code.Internal, enumForMessage]);
    const pinned = { subject: "s", versionRef: { case: "pinnedVersion" as const, value: 1 } };
    expect(await failure(create06({ ...form06, schemaRef: pinned }))).toEqual([Code.Internal, referenceForSchema]);
    // Without the fields that differ, the request decodes as a 0.4 request.
    expect(await failure(create06(identity))).toEqual([Code.InvalidArgument, needsSchema, ErrorType.UNKNOWN_ERROR]);
  });

  test("returns the Danube 0.4 error message for a topic served by another broker", async () => {
    await using fixture = await startLegacyBroker({ generation: "0.4", brokers: 2 });
    const { callsWith, settle, broker } = fixture;
    await failure(callsWith({ at: 0 }).create04(form04));
    const owner = broker.topics()[0]?.owner as number;
    await settle(() => callsWith({ at: owner }).create04(form04));
    expect(await failure(callsWith({ at: 1 - owner }).create04(form04))).toEqual([
      Code.Unavailable,
      "The topic exist on the namespace but it is served by another broker, redo the Lookup request",
      ErrorType.SERVICE_NOT_READY,
    ]);
  });

  test("allows a non-partitioned topic and a partitioned topic to have the same name", async () => {
    await using fixture = await startLegacyBroker({ generation: "0.4" });
    const { calls, settle, broker } = fixture;
    await settle(() => calls.create04({ ...form04, topicName: "/default/t-part-0" }));
    await settle(() => calls.create04(form04));
    expect(broker.topics()).toHaveLength(2);
  });
});

describe("0.5", () => {
  test("stores the schema and rejects a dispatch strategy mismatch", async () => {
    await using fixture = await startLegacyBroker({ generation: "0.5" });
    const { calls, settle, broker } = fixture;
    const data = new TextEncoder().encode('{"type":"object"}');
    const json = { name: "j", typeSchema: Type.JSON, schemaData: data };
    await settle(() => calls.create05({ ...form05, schema: json }));
    expect(broker.topics()).toMatchObject([
      { dispatch: "reliable", schema: { name: "j", type: "json", definition: '{"type":"object"}' } },
    ]);
    expect(broker.topics()[0]).not.toHaveProperty("retention");
    await calls.create05({ ...identity, dispatchStrategy: 1 });
    expect(await failure(calls.create05({ ...form05, dispatchStrategy: 0 }))).toEqual([
      Code.FailedPrecondition,
      "Producer requested dispatch strategy does not match topic strategy",
      ErrorType.UNKNOWN_ERROR,
    ]);
  });

  test("requires a schema and a known dispatch strategy for a new topic", async () => {
    await using fixture = await startLegacyBroker({ generation: "0.5" });
    const { create05 } = fixture.calls;
    expect(await failure(create05({ ...identity, dispatchStrategy: 1 }))).toEqual([
      Code.InvalidArgument,
      needsSchema,
      0,
    ]);
    const missing = "Dispatch strategy is missing";
    expect(await failure(create05({ ...form05, dispatchStrategy: unknownStrategy }))).toEqual([
      Code.InvalidArgument,
      missing,
      0,
    ]);
  });

  test("rejects requests that use a different protocol version", async () => {
    await using fixture = await startLegacyBroker({ generation: "0.5" });
    const { create04, create06 } = fixture.calls;
    expect(await failure(create04(form04))).toEqual([Code.Internal, messageForEnum]);
    const pinned = { subject: "s", versionRef: { case: "pinnedVersion" as const, value: 1 } };
    expect(await failure(create06({ ...form06, schemaRef: pinned }))).toEqual([Code.Internal, referenceForSchema]);
    expect(await failure(create06(form06))).toEqual([Code.InvalidArgument, needsSchema, ErrorType.UNKNOWN_ERROR]);
  });

  test("misreads a reference to the latest schema version as a bytes schema", async () => {
    await using fixture = await startLegacyBroker({ generation: "0.5" });
    const { calls, settle, broker } = fixture;
    const schemaRef = { subject: "orders", versionRef: { case: "useLatest" as const, value: true } };
    await settle(() => calls.create06({ ...form06, schemaRef }));
    expect(broker.topics()).toMatchObject([{ schema: { name: "orders", type: "bytes", definition: "" } }]);
  });

  test("resets the stream if the schema type is unknown", async () => {
    await using fixture = await startLegacyBroker({ generation: "0.5" });
    const { create06 } = fixture.calls;
    const minimum = { subject: "s", versionRef: { case: "minVersion" as const, value: 7 } };
    const [code] = await failure(create06({ ...form06, schemaRef: minimum }));
    expect(code).toBe(Code.Canceled);
    expect(fixture.broker.topics()).toEqual([]);
  });
});

describe.each(["0.6", "0.7", "0.15", "0.19"] as const)("%s", (generation) => {
  test("accepts a schema registry reference", async () => {
    await using fixture = await startLegacyBroker({ generation });
    const { calls, settle, broker } = fixture;
    await calls.registry.registerSchema({ subject: "s", schemaType: "string" });
    await settle(() => calls.create06({ ...form06, schemaRef: { subject: "s" } }));
    expect(broker.topics()).toMatchObject([{ topic: topicName, dispatch: "reliable" }]);
    expect(broker.topics()[0]).not.toHaveProperty("schema");
  });

  test("cannot decode requests that use an earlier protocol version", async () => {
    await using fixture = await startLegacyBroker({ generation });
    const { create04, create05 } = fixture.calls;
    expect(await failure(create04(form04))).toEqual([Code.Internal, messageForEnum]);
    expect(await failure(create05(form05))).toEqual([Code.Internal, schemaForReference]);
    const json = { name: "j", typeSchema: Type.JSON, schemaData: new Uint8Array([123, 125]) };
    expect(await failure(create04({ ...form04, schema: json }))).toEqual([Code.Internal, schemaForReference]);
  });
});

test("rejects a conflicting partition layout in Danube 0.7 but not in Danube 0.6", async () => {
  await using six = await startLegacyBroker({ generation: "0.6" });
  await six.settle(() => six.calls.create06({ ...form06, topicName: "/default/t-part-0" }));
  await six.settle(() => six.calls.create06(form06));
  await using seven = await startLegacyBroker({ generation: "0.7" });
  await seven.settle(() => seven.calls.create06({ ...form06, topicName: "/default/t-part-0" }));
  const [code] = await failure(seven.calls.create06(form06));
  expect(code).toBe(Code.AlreadyExists);
});

test("Danube 0.17 or later accepts a non-reliable producer on a reliable topic", async () => {
  const mismatch = "Producer requested dispatch strategy does not match topic strategy";
  for (const generation of ["0.15", "0.17", "0.23"] as const) {
    await using fixture = await startLegacyBroker({ generation });
    const create = (topic: string, dispatchStrategy: 0 | 1) =>
      fixture.calls.create06({
        producerName: `p${dispatchStrategy}`,
        topicName: `/default/${topic}`,
        dispatchStrategy,
      });
    await create("reliable", 1);
    await create("other", 0);
    const notReliable =
      "Producer requested reliable dispatch, but topic '/default/other' is non-reliable. Recreate the topic with a reliable intent (e.g. --intent event_stream) or drop the reliable flag.";
    const message = generation === "0.15" ? mismatch : notReliable;
    expect(await failure(create("other", 1))).toEqual([Code.FailedPrecondition, message]);
    if (generation === "0.15") {
      expect(await failure(create("reliable", 0))).toEqual([Code.FailedPrecondition, mismatch]);
    } else {
      await create("reliable", 0);
      expect(fixture.broker.topics()[0]).toMatchObject({ dispatch: "reliable", producers: [{}, { name: "p0" }] });
    }
  }
});
