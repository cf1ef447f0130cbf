import {
  create,
  type DescField,
  type DescMessage,
  type DescMethod,
  fromBinary,
  ScalarType,
  toBinary,
} from "@bufbuild/protobuf";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import * as gen from "../../../gen/danube/danube_api_pb.ts";
import * as gen4 from "../../../gen/danube_0_4/danube_api_pb.ts";
import { methodOf } from "../../../src/transport/connect/methods.ts";
import * as before from "../../../src/wire/before-registry.ts";
import * as Code from "../../../src/wire/code.ts";
import * as consumer from "../../../src/wire/consumer.ts";
import * as danube from "../../../src/wire/danube.ts";
import * as enums from "../../../src/wire/enums.ts";
import type { MessageType } from "../../../src/wire/message.ts";
import type { RpcMethod } from "../../../src/wire/rpc.ts";
import * as admin from "../../../src/wire/schema-admin.ts";
import * as registry from "../../../src/wire/schema-registry.ts";
import { check, uint64, unicode } from "../support/property.ts";

// What the tables of fields write is what protobuf-es reads, and the other way round; and there is nothing that they leave out.

const isRpc = (one: unknown): one is RpcMethod => typeof (one as RpcMethod).path === "string";
const rpcs = [danube, consumer, registry, admin, before].flatMap((module) =>
  Object.values<unknown>(module).filter(isRpc),
);

type Pair = [name: string, type: MessageType<unknown>, desc: DescMessage];
const messages: Pair[] = [
  ...rpcs
    .filter((rpc) => (rpc as RpcMethod<never, never>) !== danube.sendMessage)
    .flatMap((rpc): Pair[] => {
      const { input, output } = methodOf<DescMethod>(rpc);
      return [
        [`${input.typeName} of ${rpc.name}`, rpc.input, input],
        [`${output.typeName} of ${rpc.name}`, rpc.output, output],
      ];
    }),
  ["MessageResponse", danube.sendMessage.output as MessageType<unknown>, gen.MessageResponseSchema],
  ["MsgID", danube.messageId as MessageType<unknown>, gen.MsgIDSchema],
  ["ErrorMessage", danube.errorMessage as MessageType<unknown>, gen4.ErrorMessageSchema],
];

/** The fields that the tables have as numbers. */
const asNumbers = ["publishTime", "delayMs"];

function scalar(type: ScalarType, name = ""): fc.Arbitrary<unknown> {
  switch (type) {
    case ScalarType.STRING:
      return unicode;
    case ScalarType.BOOL:
      return fc.boolean();
    case ScalarType.BYTES:
      return fc.uint8Array({ maxLength: 200, size: "max" });
    case ScalarType.UINT32:
      return uint64.map((value) => Number(BigInt.asUintN(32, value)));
    case ScalarType.UINT64:
      return asNumbers.includes(name) ? uint64.map((value) => BigInt.asUintN(53, value)) : uint64;
    default:
      throw new Error(`no message has a scalar of type ${type}`);
  }
}

function value(field: DescField): fc.Arbitrary<unknown> {
  switch (field.fieldKind) {
    case "scalar":
      return scalar(field.scalar, field.localName);
    case "enum":
      return fc.constantFrom(...field.enum.values.map(({ number }) => number), 77, -1);
    case "message":
      return messageOf(field.message);
    case "list": {
      const item = field.listKind === "message" ? messageOf(field.message) : scalar(field.scalar as ScalarType);
      return fc.array(item, { maxLength: 3 });
    }
    case "map":
      return fc.dictionary(unicode, unicode, { maxKeys: 3, noNullPrototype: true });
  }
}

function messageOf(desc: DescMessage): fc.Arbitrary<Record<string, unknown>> {
  const fields = desc.fields.filter((field) => !field.oneof);
  const required = fields.filter((field) => field.fieldKind !== "message" && !field.proto.proto3Optional);
  return fc.record(Object.fromEntries(fields.map((field) => [field.localName, value(field)])), {
    requiredKeys: required.map((field) => field.localName),
    noNullPrototype: true,
  });
}

/** Without what protobuf-es adds, and what is not there. */
function plain(message: unknown): unknown {
  if (message instanceof Uint8Array) {
    return [...message];
  }
  if (Array.isArray(message)) {
    return message.map(plain);
  }
  if (message === null || typeof message !== "object") {
    return message;
  }
  const fields = Object.entries(message).filter(
    ([name, value]) => !name.startsWith("$") && name !== "versionRef" && value !== undefined,
  );
  return Object.fromEntries(
    fields.map(([name, value]) => [name, asNumbers.includes(name) ? Number(value) : plain(value)]),
  );
}

describe.each(messages)("%s", (_, type, desc) => {
  test("is encoded and decoded as protobuf-es does it", async () => {
    const property = fc.property(messageOf(desc), (message) => {
      const theirs = toBinary(desc, create(desc, message));
      const ours = type.encode(message);
      expect(plain(type.decode(theirs))).toEqual(plain(fromBinary(desc, theirs)));
      expect(plain(fromBinary(desc, ours))).toEqual(plain(fromBinary(desc, theirs)));
      expect(ours.length).toBe(theirs.length);
    });
    await check(property, 300);
  });

  test("skips what it does not know", () => {
    // Fields 1000 to 1003: a varint, eight bytes, some bytes, four bytes.
    const unknown = [
      0xc0, 0x3e, 0x96, 0x01, 0xc9, 0x3e, 1, 2, 3, 4, 5, 6, 7, 8, 0xd2, 0x3e, 2, 9, 9, 0xdd, 0x3e, 1, 2, 3, 4,
    ];
    expect(type.decode(Uint8Array.from(unknown))).toEqual(type.decode(new Uint8Array(0)));
  });

  test("throws nothing but RangeError for a truncated or corrupted encoding", async () => {
    const damage = fc.record({ length: fc.constantFrom(1, 5, 20, 10_000), at: fc.nat(), byte: fc.nat(255) });
    const property = fc.property(messageOf(desc), fc.array(damage, { minLength: 10 }), (message, damages) => {
      for (const { length, at, byte } of damages) {
        const bytes = type.encode(message).slice(0, length);
        bytes[at % bytes.length] = byte;
        try {
          type.decode(bytes);
        } catch (error) {
          expect(error).toBeInstanceOf(RangeError);
        }
      }
    });
    await check(property, 200);
  });
});

test("every call has a descriptor of its own path, and each its own", () => {
  expect(rpcs.length).toBe(25);
  for (const rpc of rpcs) {
    const method = methodOf<DescMethod>(rpc);
    expect(rpc.path).toBe(`/${method.parent.typeName}/${method.name}`);
    expect(rpc.name).toBe(method.name);
  }
  expect(new Set(rpcs.map((rpc) => methodOf(rpc))).size).toBe(rpcs.length);
});

describe("a schema's reference", () => {
  const read = (schemaRef: danube.SchemaReference) =>
    fromBinary(gen.ProducerRequestSchema, danube.createProducer.input.encode({ schemaRef })).schemaRef;

  test.each<[danube.SchemaReference, gen.SchemaReference["versionRef"]]>([
    [
      { subject: "s", pinnedVersion: 3 },
      { case: "pinnedVersion", value: 3 },
    ],
    [
      { subject: "s", pinnedVersion: 1, useLatest: true },
      { case: "useLatest", value: true },
    ],
    [
      { subject: "s", pinnedVersion: 1, minVersion: 5 },
      { case: "minVersion", value: 5 },
    ],
  ])("%o: the last of its versions counts", (reference, versionRef) => {
    expect(read(reference)).toMatchObject({ subject: "s", versionRef });
  });
});

test("enums and codes are the generated ones", async () => {
  const connect = await import("@connectrpc/connect");
  const named = Object.entries(connect.Code).filter(([, code]) => typeof code === "number");
  const codes = { ...Code };
  expect(codes).toEqual(Object.fromEntries(named));
  const generated = {
    Access: gen.ProducerAccessMode,
    Dispatch: gen.DispatchStrategy,
    Subscription: gen.ConsumerRequest_SubscriptionType,
    Lookup: gen.TopicLookupResponse_LookupType,
    Client: gen.HealthCheckRequest_ClientType,
    Status: gen.HealthCheckResponse_ClientStatus,
  };
  const { ErrorInvalidTopicName, ErrorTopicNotFound, ErrorServiceNotReady, ...others } = enums;
  const values = Object.entries(generated).flatMap(([name, values]) =>
    Object.entries(values).map(([value, no]) => [`${name}${value}`.toLowerCase(), no]),
  );
  expect(Object.fromEntries(Object.entries(others).map(([name, no]) => [name.toLowerCase(), no]))).toEqual(
    Object.fromEntries(values),
  );
  expect(gen4.ErrorType).toMatchObject({
    INVALID_TOPIC_NAME: ErrorInvalidTopicName,
    TOPIC_NOT_FOUND: ErrorTopicNotFound,
    SERVICE_NOT_READY: ErrorServiceNotReady,
  });
  expect(before.InlineType).toEqual(gen4.Schema_TypeSchema);
  expect(before.RetentionPolicy).toEqual(gen4.RetentionPolicy);
});

test("attributes may be called anything", () => {
  const attributes = JSON.parse('{ "__proto__": "a", "constructor": "b", "": "c" }') as Record<string, string>;
  const { output } = consumer.receiveMessages;
  const read = output.decode(output.encode({ attributes })).attributes;
  expect(Object.entries(read)).toEqual(Object.entries(attributes));
  expect(output.decode(new Uint8Array(0)).attributes).toEqual({});
});
