import {
  create,
  type DescField,
  type DescFile,
  type DescMessage,
  type DescMethod,
  fromBinary,
  ScalarType,
  toBinary,
} from "@bufbuild/protobuf";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import * as current from "../../../gen/danube/danube_api_pb.ts";
import * as currentWire from "../../../gen/danube/danube_api_wire.ts";
import * as admin from "../../../gen/danube_admin/danube_admin_pb.ts";
import * as adminWire from "../../../gen/danube_admin/danube_admin_wire.ts";
import * as registry from "../../../gen/danube_schema/schema_registry_pb.ts";
import * as registryWire from "../../../gen/danube_schema/schema_registry_wire.ts";
import { methodOf } from "../../../src/transport/connect/methods.ts";
import * as Code from "../../../src/wire/code.ts";
import { receiveMessages } from "../../../src/wire/delivered-message.ts";
import type { MessageType } from "../../../src/wire/message.ts";
import type { RpcMethod } from "../../../src/wire/rpc.ts";
import { check, uint64, unicode } from "../../support/property.ts";

// The generated field tables and the hand-written decoder agree with protobuf-es, for everything in proto/.

const files: [DescFile, Record<string, unknown>][] = [
  [current.file_danube_danube_api, currentWire],
  [admin.file_danube_admin_danube_admin, adminWire],
  [registry.file_danube_schema_schema_registry, registryWire],
];

type Pair = [name: string, type: MessageType<unknown>, desc: DescMessage];
const messages: Pair[] = [
  ...files.flatMap(([file, wire]) =>
    file.messages.map((desc): Pair => [`${desc.name} of ${file.name}`, wire[desc.name] as MessageType<unknown>, desc]),
  ),
  ["a delivered message", receiveMessages.output as MessageType<unknown>, current.StreamMessageSchema],
];

/** The fields that the hand-written decoder returns as numbers. */
const asNumbers = ["publishTime"];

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

/** Normalizes a message by removing protobuf-es metadata and unset fields. */
function normalize(message: unknown): unknown {
  if (message instanceof Uint8Array) {
    return [...message];
  }
  if (Array.isArray(message)) {
    return message.map(normalize);
  }
  if (message === null || typeof message !== "object") {
    return message;
  }
  const fields = Object.entries(message).filter(
    ([name, value]) => !name.startsWith("$") && name !== "versionRef" && value !== undefined,
  );
  return Object.fromEntries(
    fields.map(([name, value]) => [name, asNumbers.includes(name) ? Number(value) : normalize(value)]),
  );
}

describe.each(messages)("%s", (_, type, desc) => {
  test("encodes and decodes the same way as protobuf-es", { tags: "sampled" }, async () => {
    const property = fc.property(messageOf(desc), (message) => {
      const expected = toBinary(desc, create(desc, message));
      const actual = type.encode(message);
      expect(normalize(type.decode(expected))).toEqual(normalize(fromBinary(desc, expected)));
      expect(normalize(fromBinary(desc, actual))).toEqual(normalize(fromBinary(desc, expected)));
      expect(actual.length).toBe(expected.length);
    });
    await check(property, 100);
  });

  test("skips unknown fields", () => {
    // Fields 1000 to 1003: varint, 64-bit, length-delimited and 32-bit.
    const unknown = [
      0xc0, 0x3e, 0x96, 0x01, 0xc9, 0x3e, 1, 2, 3, 4, 5, 6, 7, 8, 0xd2, 0x3e, 2, 9, 9, 0xdd, 0x3e, 1, 2, 3, 4,
    ];
    expect(type.decode(Uint8Array.from(unknown))).toEqual(type.decode(new Uint8Array(0)));
  });

  test("throws only RangeError for a truncated or corrupted encoding", { tags: "sampled" }, async () => {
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
    await check(property, 50);
  });
});

test("every RPC method matches its protobuf descriptor", () => {
  for (const [file, wire] of files) {
    for (const { localName, name, parent, input, output } of file.services.flatMap(({ methods }) => methods)) {
      expect(wire[localName]).toMatchObject({ name, path: `/${parent.typeName}/${name}` });
      expect((wire[localName] as RpcMethod).input).toBe(wire[input.name]);
      expect((wire[localName] as RpcMethod).output).toBe(wire[output.name]);
    }
  }
});

test("interceptors receive the method descriptor of the call", () => {
  expect(methodOf<DescMethod>(currentWire.createProducer)).toBe(current.ProducerService.method.createProducer);
  expect(methodOf<DescMethod>(registryWire.getSchema)).toBe(registry.SchemaRegistry.method.getSchema);
});

describe("schema references", () => {
  const read = (schemaRef: currentWire.SchemaReference) =>
    fromBinary(current.ProducerRequestSchema, currentWire.createProducer.input.encode({ schemaRef })).schemaRef;

  test.each<[currentWire.SchemaReference, current.SchemaReference["versionRef"]]>([
    [
      { subject: "s", pinnedVersion: 3 },
      { case: "pinnedVersion", value: 3 },
    ],
    [
      { subject: "s", useLatest: true },
      { case: "useLatest", value: true },
    ],
    [
      { subject: "s", minVersion: 5 },
      { case: "minVersion", value: 5 },
    ],
  ])("encodes the version field of the schema reference %o", (reference, versionRef) => {
    expect(read(reference)).toMatchObject({ subject: "s", versionRef });
  });
});

test("status codes match those of Connect", async () => {
  const connect = await import("@connectrpc/connect");
  const codeEntries = Object.entries(connect.Code).filter(([, code]) => typeof code === "number");
  const codes = { ...Code };
  expect(codes).toEqual(Object.fromEntries(codeEntries));
});

test("enums match those of protobuf-es", () => {
  for (const [file, wire] of files) {
    for (const { name, parent, values } of [
      ...file.enums,
      ...file.messages.flatMap(({ nestedEnums }) => nestedEnums),
    ]) {
      const expected = Object.fromEntries(values.map(({ localName, number }) => [localName, number]));
      expect(wire[parent ? `${parent.name}_${name}` : name]).toEqual(expected);
    }
  }
});

test("round-trips attributes with names such as __proto__", () => {
  const attributes = JSON.parse('{ "__proto__": "a", "constructor": "b", "": "c" }') as Record<string, string>;
  const { output } = receiveMessages;
  const read = output.decode(output.encode({ attributes })).attributes;
  expect(Object.entries(read)).toEqual(Object.entries(attributes));
  expect(output.decode(new Uint8Array(0)).attributes).toEqual({});
});

test("keeps a leading byte order mark in keys and attributes", () => {
  const message = { routingKey: "\ufeffkey", attributes: { "\ufeffid": "1", id: "\ufeff2" } };
  const { output } = receiveMessages;
  expect(output.decode(output.encode(message))).toMatchObject(message);
});

test.each([
  ["without a value", [0x0a, 1, 97]],
  ["without a name", [0x12, 1, 97]],
  ["whose value comes first", [0x12, 1, 97, 0x0a, 1, 98]],
  ["with two values", [0x0a, 1, 97, 0x12, 1, 98, 0x12, 1, 99]],
  ["with an unknown field", [0x0a, 1, 97, 0x1a, 1, 98]],
  ["whose name has a two-byte length", [0x0a, 0x80, 1, ...Array(127).fill(97), 0x12, 0x12, 17, ...Array(17).fill(98)]],
])("decodes an attribute %s like the generated decoder", (_, entry) => {
  const length = entry.length < 0x80 ? [entry.length] : [entry.length, 1];
  const bytes = Uint8Array.of(0x3a, ...length, ...entry);
  expect(receiveMessages.output.decode(bytes).attributes).toEqual(currentWire.StreamMessage.decode(bytes).attributes);
});

test("decodes names from a Buffer that the socket reuses", () => {
  const { output } = receiveMessages;
  const buffer = Buffer.from(output.encode({ producerName: "a-x", attributes: { "a-y": "1" } }));
  output.decode(buffer);
  const next = { producerName: "b-x", attributes: { "b-y": "1" } };
  buffer.set(output.encode(next));
  expect(output.decode(buffer)).toMatchObject(next);
});
