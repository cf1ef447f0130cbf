import { StreamMessage } from "../../gen/danube/danube_api_wire.ts";
import { writeUint32 } from "../lib/uint32.ts";
import { prefixBytes } from "../transport/broker-transport.ts";
import { utf8Length, varintLength, writeText, writeVarint } from "../wire/bytes.ts";

// SendMessage is the one call that is made for every message, and a general encoder would take most of what it costs. This one
// knows the message; test/unit/producer holds it against protobuf-es.

/** The part of a message that is fixed when `send` is called, beside the payload. */
export interface MessageFields {
  readonly payloadLength: number;
  readonly attributes: Readonly<Record<string, string>>;
  readonly key: string | undefined;
  /** Counts the messages of one `createProducer`, from 1. */
  readonly sequence: number;
  /** Milliseconds since 1970. */
  readonly publishTime: number;
}

/** The part that depends on where it goes, and changes when the topic moves. */
export interface MessageAddress {
  readonly topic: string;
  readonly producerName: string;
  readonly producerId: bigint;
  readonly brokerUrl: string;
  /** What the payload is, in the registry of these brokers. */
  readonly schema: { readonly schemaId: bigint; readonly version: number } | undefined;
  /** Private to the encoder: the same in all messages that go there. */
  encoded?: EncodedAddress | undefined;
}

/** The fields of an address as they stand in a message, each with its tag. */
interface EncodedAddress {
  /** `msg_id` (2). */
  readonly id: Uint8Array;
  /** `producer_name` (5). */
  readonly name: Uint8Array;
  /** `schema_id` (8) and `schema_version` (9). */
  readonly schema: Uint8Array;
}

/** The bytes of the encoded message, which is what the broker's limit counts, without encoding it. */
export function encodedSize(fields: MessageFields, address: MessageAddress): number {
  const { id, name, schema } = encodedAddress(address);
  const { payloadLength, attributes, key, sequence, publishTime } = fields;
  let size = id.length + name.length + schema.length + varintField(sequence) + varintField(publishTime);
  if (payloadLength > 0) {
    size += 1 + lengthPrefixed(payloadLength);
  }
  if (attributes !== noAttributes) {
    for (const attribute of Object.keys(attributes)) {
      size += 1 + lengthPrefixed(attributeSize(attribute, attributes[attribute] as string));
    }
  }
  if (key !== undefined) {
    size += 1 + lengthPrefixed(utf8Length(key));
  }
  return size;
}

/** Most messages have none. */
export const noAttributes: Readonly<Record<string, string>> = Object.freeze({});

/**
 * Writes the request of SendMessage, with its gRPC prefix, in the order of the fields' numbers. `bytes`: as many as the prefix and the
 * {@link encodedSize} take, whatever is in them.
 */
export function writeRequest(
  bytes: Uint8Array,
  fields: MessageFields,
  payload: Uint8Array,
  address: MessageAddress,
): void {
  const { attributes, key, sequence, publishTime } = fields;
  const { id, name, schema } = encodedAddress(address);
  bytes[0] = 0;
  writeUint32(bytes, 1, requestSize(bytes));
  let at = prefixBytes;
  if (sequence !== 0) {
    bytes[at++] = 0x08;
    at = writeVarint(bytes, at, sequence);
  }
  bytes.set(id, at);
  at += id.length;
  if (payload.length > 0) {
    bytes[at++] = 0x1a;
    at = writeVarint(bytes, at, payload.length);
    bytes.set(payload, at);
    at += payload.length;
  }
  if (publishTime !== 0) {
    bytes[at++] = 0x20;
    at = writeVarint(bytes, at, publishTime);
  }
  bytes.set(name, at);
  at += name.length;
  if (attributes !== noAttributes) {
    for (const attribute of Object.keys(attributes)) {
      const value = attributes[attribute] as string;
      bytes[at++] = 0x3a;
      at = writeVarint(bytes, at, attributeSize(attribute, value));
      bytes[at++] = 0x0a;
      at = writeText(bytes, at, attribute);
      bytes[at++] = 0x12;
      at = writeText(bytes, at, value);
    }
  }
  if (schema.length > 0) {
    bytes.set(schema, at);
    at += schema.length;
  }
  if (key !== undefined) {
    bytes[at++] = 0x52;
    writeText(bytes, at, key);
  }
}

/** Where the payload lies in a request that these made. */
export function payloadIn(
  request: Uint8Array,
  { payloadLength, sequence }: MessageFields,
  address: MessageAddress,
): Uint8Array {
  const start =
    prefixBytes + varintField(sequence) + encodedAddress(address).id.length + 1 + varintLength(payloadLength);
  return payloadLength === 0 ? nothing : request.subarray(start, start + payloadLength);
}

/** What {@link encodedSize} says of the message in it. */
export function requestSize(request: Uint8Array): number {
  return request.length - prefixBytes;
}

const nothing = new Uint8Array(0);

/** Lets go of what is kept of an address, until a message goes there again. */
export function releaseAddress(address: MessageAddress): void {
  address.encoded = undefined;
}

function encodedAddress(address: MessageAddress): EncodedAddress {
  address.encoded ??= encodeAddress(address);
  return address.encoded;
}

function encodeAddress({ topic, producerName, producerId, brokerUrl, schema }: MessageAddress): EncodedAddress {
  return {
    // Brokers crash the call without it.
    id: StreamMessage.encode({ msgId: { producerId, topicName: topic, brokerAddr: brokerUrl, topicOffset: 0n } }),
    name: StreamMessage.encode({ producerName }),
    schema: StreamMessage.encode({ schemaId: schema?.schemaId, schemaVersion: schema?.version }),
  };
}

function varintField(value: number): number {
  return value === 0 ? 0 : 1 + varintLength(value);
}

/** A map's entry is a message of its own, that always has both its fields. */
function attributeSize(name: string, value: string): number {
  return 2 + lengthPrefixed(utf8Length(name)) + lengthPrefixed(utf8Length(value));
}

function lengthPrefixed(length: number): number {
  return varintLength(length) + length;
}
