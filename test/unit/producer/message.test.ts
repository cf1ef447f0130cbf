import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { type StreamMessage, StreamMessageSchema } from "../../../gen/danube/danube_api_pb.ts";
import {
  type EncodedMessage,
  encodeMessage,
  payloadOf,
  readdress,
  release,
  sizeOf,
} from "../../../src/producer/message.ts";
import { encodedSize, type MessageAddress, type MessageFields } from "../../../src/producer/message-encoder.ts";
import { utf8Length } from "../../../src/wire/bytes.ts";
import { check, choices } from "../../support/property.ts";
import type { Random } from "../../support/random.ts";

const maxUint64 = 2n ** 64n - 1n;
// The first and last code point of each UTF-8 length, and those adjacent to the surrogates.
const characters = [
  "\0",
  "a",
  "\x7f",
  "\x80",
  "é",
  "\u07ff",
  "\u0800",
  "漢",
  "\ud7ff",
  "\ue000",
  "\uffff",
  "😀",
  "\u{10000}",
  "\u{10ffff}",
];

const fields = (options: Partial<MessageFields> = {}): MessageFields => ({
  payloadLength: 0,
  attributes: {},
  generatedId: undefined,
  key: undefined,
  sequence: 1,
  publishTime: 0,
  ...options,
});
const address: MessageAddress = {
  topic: "/default/t",
  producerName: "p",
  producerId: 1n,
  brokerUrl: "http://b:1",
  schema: undefined,
};

function message(
  options: Partial<MessageFields> = {},
  destination: MessageAddress = address,
  payload: Uint8Array = new Uint8Array(),
): EncodedMessage {
  return encodeMessage(fields({ payloadLength: payload.length, ...options }), payload, destination);
}

/** Decodes the request as a broker would. */
const read = ({ request }: EncodedMessage): StreamMessage => fromBinary(StreamMessageSchema, request.subarray(5));

/** The reference encoding, from protobuf-es. */
function referenceEncode(encoded: EncodedMessage): Uint8Array {
  const { fields, address } = encoded;
  const message = create(StreamMessageSchema, {
    requestId: BigInt(fields.sequence),
    msgId: { producerId: address.producerId, topicName: address.topic, brokerAddr: address.brokerUrl },
    payload: payloadOf(encoded),
    publishTime: BigInt(fields.publishTime),
    producerName: address.producerName,
    attributes: { ...fields.attributes, ...(fields.generatedId && { "x-deduplication-id": fields.generatedId }) },
    ...(fields.key !== undefined && { routingKey: fields.key }),
    ...(address.schema && { schemaId: address.schema.schemaId, schemaVersion: address.schema.version }),
  });
  return toBinary(StreamMessageSchema, message);
}

// Small lengths, and lengths around varint size boundaries.
const lengths = [0, 0, 1, 2, 5, 20, 63, 64, 126, 127, 128, 129, 200, 16_383, 16_384];

function text(random: Random): string {
  return Array.from({ length: Math.min(300, random.pick(lengths)) }, () => random.pick(characters)).join("");
}

/** Small numbers, powers of two and their neighbors, and the maximum. */
function uint64(random: Random): bigint {
  const power = 2n ** BigInt(random.below(65));
  const value = random.pick([power, power - 1n, power + 1n, BigInt(random.below(1_000)), maxUint64, 0n]);
  return value > maxUint64 ? maxUint64 : value;
}

function attributes(random: Random): Record<string, string> {
  const count = random.pick([0, 0, 1, 2, 3, 10]);
  return Object.fromEntries(Array.from({ length: count }, () => [text(random), text(random)]));
}

describe("encodeMessage", () => {
  test("produces the same bytes as protobuf-es for 3,000 random messages", { tags: "slow" }, async () => {
    const property = fc.property(choices, fc.uint8Array({ minLength: 1 }), (replay, pattern) => {
      const random = replay();
      const payload = Uint8Array.from({ length: random.pick(lengths) }, (_, i) => pattern[i % pattern.length] ?? 0);
      const options = {
        attributes: attributes(random),
        generatedId: random.pick([undefined, "0123456789abcdef-1-1790000000000"]),
        key: random.pick([undefined, "", text(random)]),
        sequence: Math.min(Number.MAX_SAFE_INTEGER, Number(uint64(random))),
        publishTime: random.pick([0, 1, 127, 128, 1_790_000_000_000, Number.MAX_SAFE_INTEGER]),
      };
      const destination: MessageAddress = {
        topic: text(random),
        producerName: text(random),
        producerId: uint64(random),
        brokerUrl: text(random),
        schema: random.pick([undefined, { schemaId: uint64(random), version: random.below(2 ** 32) }]),
      };
      const encoded = message(options, destination, payload);
      const size = encodedSize(encoded.fields, destination);
      const actual = { size: sizeOf(encoded), request: [...encoded.request], payload: [...payloadOf(encoded)] };
      const prefix = [0, size >>> 24, (size >>> 16) & 255, (size >>> 8) & 255, size & 255];
      const bytes = referenceEncode(encoded);
      if (size !== bytes.length || Buffer.compare(encoded.request.subarray(5), bytes) !== 0) {
        expect(actual).toEqual({ size: bytes.length, request: [...prefix, ...bytes], payload: [...payload] });
      }
      expect(actual.request.slice(0, 5)).toEqual(prefix);
      expect(Buffer.compare(payloadOf(encoded), payload)).toBe(0);
      // Later messages reuse the released buffers.
      if (random.below(4) !== 0) {
        release(encoded);
      }
    });
    await check(property, 3_000);
  });

  test.each([1, 40, 100, 300])("writes all of a Cyrillic key of %i characters, which ends the request", (length) => {
    const key = "я".repeat(length);
    const { request } = message({ key }, address, Uint8Array.of(1));
    expect(new TextDecoder().decode(request.subarray(-2 * length))).toBe(key);
  });

  test("computes the size of payloads near the broker's limit", () => {
    for (const length of [2_097_151, 2_097_152, 4_194_000, 4_194_304, 5_000_000]) {
      const encoded = message({}, address, new Uint8Array(length));
      expect(sizeOf(encoded)).toBe(referenceEncode(encoded).length);
    }
  });

  test("encodes a message with only default values", () => {
    const destination = { topic: "", producerName: "", producerId: 0n, brokerUrl: "", schema: undefined };
    const encoded = message({ sequence: 0 }, destination);
    expect([...encoded.request.subarray(5)]).toEqual([...referenceEncode(encoded)]);
  });

  test("writes one ID attribute, in which a generated ID replaces a copied one", () => {
    const attributes = { a: "1", "x-deduplication-id": "copied" };
    const encoded = message({ attributes, generatedId: "0123456789abcdef-1-0" });
    expect([...encoded.request.subarray(5)]).toEqual([...referenceEncode(encoded)]);
    expect(read(message({ attributes })).attributes).toEqual(attributes);
  });

  test("encodes attributes with special names such as __proto__", () => {
    for (const name of ["constructor", "toString", "0", "__proto__"]) {
      const encoded = message({
        attributes: JSON.parse(`{${JSON.stringify(name)}: "value"}`) as Record<string, string>,
      });
      expect([...encoded.request.subarray(5)]).toEqual([...referenceEncode(encoded)]);
      expect(sizeOf(encoded)).toBeGreaterThan(sizeOf(message()));
    }
  });

  test("does not corrupt encoded messages when buffers are reused", () => {
    const payload = new Uint8Array(100).fill(1);
    const messages = Array.from({ length: 1_000 }, (_, i) => {
      payload.fill(i);
      return message({ sequence: i }, address, payload);
    });
    payload.fill(7);
    for (const i of messages.keys()) {
      if (i % 3 === 0) {
        release(messages[i] as EncodedMessage);
        messages[i] = message({ sequence: i }, address, new Uint8Array(i % 200).fill(i));
      }
    }
    expect(messages.every((message, i) => payloadOf(message).every((byte) => byte === (i & 255)))).toBe(true);
    expect(
      messages.every((message) => Buffer.compare(message.request.subarray(5), referenceEncode(message)) === 0),
    ).toBe(true);
  });
});

describe("readdress", () => {
  const moved = { ...address, brokerUrl: "http://another:6650", producerId: 7n };
  const encoded = message({ key: "k" }, address, new Uint8Array([1, 2, 3]));

  test("returns the same message if the address is unchanged", () => {
    expect(readdress(encoded, address)).toBe(encoded);
  });

  test("updates only the broker address and producer ID", () => {
    const movedMessage = readdress(encoded, moved);
    expect(read(movedMessage)).toEqual({
      ...read(encoded),
      msgId: { ...read(encoded).msgId, producerId: 7n, brokerAddr: "http://another:6650" },
    });
  });
});

describe("SendMessage requests", () => {
  test("encodes all message fields", () => {
    const options = {
      attributes: { source: "test" },
      key: "user-1",
      sequence: Number.MAX_SAFE_INTEGER,
      publishTime: 1_790_000_000_000,
    };
    const destination = { ...address, producerId: 9n, encoded: undefined };
    expect(read(message(options, destination, new Uint8Array([1, 2])))).toMatchObject({
      requestId: BigInt(Number.MAX_SAFE_INTEGER),
      msgId: { producerId: 9n, topicName: "/default/t", brokerAddr: "http://b:1" },
      payload: new Uint8Array([1, 2]),
      publishTime: 1_790_000_000_000n,
      producerName: "p",
      attributes: { source: "test" },
      routingKey: "user-1",
    });
  });

  test("distinguishes an empty key from a missing key", () => {
    expect(read(message({ key: "" })).routingKey).toBe("");
    expect(read(message()).routingKey).toBeUndefined();
  });
});

describe("utf8Length", () => {
  test("matches TextEncoder for boundary characters and 2,000 random strings", async () => {
    const encoder = new TextEncoder();
    const texts = fc.string({ unit: fc.constantFrom(...characters), maxLength: 200 });
    const property = fc.property(texts, (value) => void expect(utf8Length(value)).toBe(encoder.encode(value).length));
    await check(
      property,
      2_000,
      characters.map((character): [string] => [character]),
    );
  });
});
