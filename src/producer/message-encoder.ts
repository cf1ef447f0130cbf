import { StreamMessage } from "../../gen/danube/danube_api_wire.ts";
import { utf8, writeUint32 } from "../lib/bytes.ts";
import { prefixBytes } from "../transport/broker-transport.ts";
import { attribute } from "../wire/attributes.ts";
import { utf8Length, varintLength, writeAscii, writeText, writeVarint } from "../wire/bytes.ts";

// A hand-written encoder for SendMessage requests. SendMessage is called for every message, and a generic encoder would
// dominate the cost of sending. The tests in test/unit/producer compare the output with that of protobuf-es.

/** The message fields that are determined when `send` is called, excluding the payload. */
export interface MessageFields {
  readonly payloadLength: number;
  readonly attributes: Readonly<Record<string, string>>;
  /** The value of the ID attribute, in ASCII. It is kept apart, because most messages have no other attribute. */
  readonly generatedId: string | undefined;
  readonly key: string | undefined;
  /** Sequence number within one `createProducer` session, starting at 1. */
  readonly sequence: number;
  /** Unix time in milliseconds. */
  readonly publishTime: number;
}

/** The message fields that depend on the destination. They change when the topic moves to another broker. */
export interface MessageAddress {
  readonly topic: string;
  readonly producerName: string;
  readonly producerId: bigint;
  readonly brokerUrl: string;
  /** The payload's schema ID and version in the cluster's registry. */
  readonly schema: { readonly schemaId: bigint; readonly version: number } | undefined;
  /** Encoder cache, shared by all messages to this address. */
  encoded?: EncodedAddress | undefined;
}

/** The encoded fields of an address, including their tags. */
interface EncodedAddress {
  /** The encoded `msg_id` (field 2). */
  readonly id: Uint8Array;
  /** The encoded `producer_name` (field 5). */
  readonly name: Uint8Array;
  /** The encoded `schema_id` (field 8) and `schema_version` (field 9). */
  readonly schema: Uint8Array;
}

/** Computes the encoded size of a message without encoding it. The broker's size limit applies to this value. */
export function encodedSize(fields: MessageFields, address: MessageAddress): number {
  const { id, name, schema } = encodedAddress(address);
  const { payloadLength, attributes, generatedId, key, sequence, publishTime } = fields;
  let size = id.length + name.length + schema.length + varintFieldSize(sequence) + varintFieldSize(publishTime);
  if (payloadLength > 0) {
    size += 1 + lengthPrefixedSize(payloadLength);
  }
  if (attributes !== noAttributes) {
    for (const attributeName of attributeNames(fields)) {
      size += 1 + lengthPrefixedSize(attributeSize(attributeName, attributes[attributeName] as string));
    }
  }
  if (generatedId !== undefined) {
    size += 1 + lengthPrefixedSize(generatedIdSize(generatedId));
  }
  if (key !== undefined) {
    size += 1 + lengthPrefixedSize(utf8Length(key));
  }
  return size;
}

/** The empty attributes object. Shared by all messages without attributes, and compared by identity as a fast path. */
export const noAttributes: Readonly<Record<string, string>> = Object.freeze({});

/**
 * Writes the SendMessage request with its gRPC prefix, in field number order. `bytes` must have the length of the
 * prefix plus {@link encodedSize}, and does not need to be zeroed.
 */
export function writeRequest(
  bytes: Uint8Array,
  fields: MessageFields,
  payload: Uint8Array,
  address: MessageAddress,
): void {
  const { attributes, generatedId, key, sequence, publishTime } = fields;
  const { id, name, schema } = encodedAddress(address);
  bytes[0] = 0;
  writeUint32(bytes, 1, requestSize(bytes));
  let offset = prefixBytes;
  if (sequence !== 0) {
    bytes[offset++] = 0x08;
    offset = writeVarint(bytes, offset, sequence);
  }
  bytes.set(id, offset);
  offset += id.length;
  if (payload.length > 0) {
    bytes[offset++] = 0x1a;
    offset = writeVarint(bytes, offset, payload.length);
    bytes.set(payload, offset);
    offset += payload.length;
  }
  if (publishTime !== 0) {
    bytes[offset++] = 0x20;
    offset = writeVarint(bytes, offset, publishTime);
  }
  bytes.set(name, offset);
  offset += name.length;
  if (attributes !== noAttributes) {
    for (const attributeName of attributeNames(fields)) {
      const value = attributes[attributeName] as string;
      bytes[offset++] = 0x3a;
      offset = writeVarint(bytes, offset, attributeSize(attributeName, value));
      bytes[offset++] = 0x0a;
      offset = writeText(bytes, offset, attributeName);
      bytes[offset++] = 0x12;
      offset = writeText(bytes, offset, value);
    }
  }
  if (generatedId !== undefined) {
    bytes[offset++] = 0x3a;
    offset = writeVarint(bytes, offset, generatedIdSize(generatedId));
    bytes.set(generatedIdPrefix, offset);
    offset = writeVarint(bytes, offset + generatedIdPrefix.length, generatedId.length);
    offset = writeAscii(bytes, offset, generatedId);
  }
  if (schema.length > 0) {
    bytes.set(schema, offset);
    offset += schema.length;
  }
  if (key !== undefined) {
    bytes[offset++] = 0x52;
    writeText(bytes, offset, key);
  }
}

/** Returns a view of the payload in a request written by {@link writeRequest}. */
export function extractPayload(
  request: Uint8Array,
  { payloadLength, sequence }: MessageFields,
  address: MessageAddress,
): Uint8Array {
  const start =
    prefixBytes + varintFieldSize(sequence) + encodedAddress(address).id.length + 1 + varintLength(payloadLength);
  return payloadLength === 0 ? emptyBytes : request.subarray(start, start + payloadLength);
}

/** Returns the {@link encodedSize} of the message in a request. */
export function requestSize(request: Uint8Array): number {
  return request.length - prefixBytes;
}

const emptyBytes = new Uint8Array(0);

/** Discards the cached encoding of an address. The encoding is rebuilt when the next message is sent. */
export function releaseAddress(address: MessageAddress): void {
  address.encoded = undefined;
}

function encodedAddress(address: MessageAddress): EncodedAddress {
  address.encoded ??= encodeAddress(address);
  return address.encoded;
}

function encodeAddress({ topic, producerName, producerId, brokerUrl, schema }: MessageAddress): EncodedAddress {
  return {
    // The broker's handler crashes if `msg_id` is missing.
    id: StreamMessage.encode({ msgId: { producerId, topicName: topic, brokerAddr: brokerUrl, topicOffset: 0n } }),
    name: StreamMessage.encode({ producerName }),
    schema: StreamMessage.encode({ schemaId: schema?.schemaId, schemaVersion: schema?.version }),
  };
}

function varintFieldSize(value: number): number {
  return value === 0 ? 0 : 1 + varintLength(value);
}

/** Returns the encoded size of a map entry, which is a nested message whose key and value are always written. */
function attributeSize(name: string, value: string): number {
  return 2 + lengthPrefixedSize(utf8Length(name)) + lengthPrefixedSize(utf8Length(value));
}

/** A generated ID replaces one that was copied from another message. */
function attributeNames({ attributes, generatedId }: MessageFields): string[] {
  const names = Object.keys(attributes);
  return generatedId !== undefined && attribute.generatedId in attributes
    ? names.filter((name) => name !== attribute.generatedId)
    : names;
}

/** The start of the ID's map entry: the key, and the tag of the value. */
const generatedIdPrefix = Uint8Array.of(
  0x0a,
  attribute.generatedId.length,
  ...utf8.encode(attribute.generatedId),
  0x12,
);

function generatedIdSize(generatedId: string): number {
  return generatedIdPrefix.length + lengthPrefixedSize(generatedId.length);
}

function lengthPrefixedSize(length: number): number {
  return varintLength(length) + length;
}
