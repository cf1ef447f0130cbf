import { withDigits } from "../lib/bigint-json.ts";
import { createBufferPool, type PooledBuffer } from "../lib/buffer-pool.ts";
import type { Codec } from "../schema/encode.ts";
import { encode } from "../schema/encode.ts";
import { prefixBytes } from "../transport/broker-transport.ts";
import {
  encodedSize,
  type MessageAddress,
  type MessageFields,
  payloadIn,
  requestSize,
  writeRequest,
} from "./message-encoder.ts";

/** What `send` takes without a schema: bytes, and strings as UTF-8. */
export type Payload = Uint8Array | string;

/**
 * Identifies a message. No two are equal. The client makes it, because brokers return no offset. `JSON.stringify`
 * writes `sequence`, a bigint, as a string.
 */
export interface MessageId {
  /** The topic, without the partition. */
  readonly topic: string;
  /** The partition, if the topic has partitions. */
  readonly partition?: number | undefined;
  /** The producer's name. */
  readonly producer: string;
  /** A random value for each `createProducer`. */
  readonly session: string;
  /** Counts the messages of the session, from 1. */
  readonly sequence: bigint;
}

type Draft = { -readonly [Name in keyof MessageId]: MessageId[Name] };

/** No literal, nor a class: there is one for every message, and its prototype has to be there from the beginning. */
function Id(
  this: Draft,
  topic: string,
  partition: number | undefined,
  producer: string,
  session: string,
  count: number,
) {
  this.topic = topic;
  if (partition !== undefined) {
    this.partition = partition;
  }
  this.producer = producer;
  this.session = session;
  this.sequence = BigInt(count);
}
Id.prototype = withDigits;

/** Makes the id of the `count`th message of a session. */
export const NewMessageId = Id as unknown as new (
  topic: string,
  partition: number | undefined,
  producer: string,
  session: string,
  count: number,
) => MessageId;

/**
 * A message that was accepted: encoded as it goes over the wire, for one address. The payload is kept in these bytes only: they are
 * the copy of it that `send` makes.
 */
export interface EncodedMessage {
  readonly fields: MessageFields;
  /** What made the payload. */
  readonly codec: Codec;
  /** What it is encoded for. */
  readonly address: MessageAddress;
  /** The request of SendMessage, with its gRPC prefix. */
  readonly request: Uint8Array;
  /** What it lies in, if not alone. */
  readonly buffer: PooledBuffer | undefined;
}

/** Small, since a message that waits for long keeps all of its slab. */
const slabBytes = 4_096;
/** Larger ones have bytes of their own. */
const largestInSlab = slabBytes >> 1;
/** So many messages as are answered in one turn of the event loop, and then some, leave their slabs to the next ones: 512 KiB. */
const pool = createBufferPool(slabBytes, 128);

/** `payload` may be changed afterwards. `size`: the {@link encodedSize}, where it is known. */
export function encodeMessage(
  fields: MessageFields,
  payload: Uint8Array,
  codec: Codec,
  address: MessageAddress,
  size: number = encodedSize(fields, address),
): EncodedMessage {
  const length = prefixBytes + size;
  const buffer = length > largestInSlab ? undefined : pool.place(length);
  const request = buffer ? buffer.bytes : new Uint8Array(length);
  writeRequest(request, fields, payload, address);
  return { fields, codec, address, request, buffer };
}

/** The message was answered: its bytes are no longer needed, and others will lie there. To be said once, or not at all. */
export function release({ buffer }: EncodedMessage): void {
  if (buffer) {
    pool.free(buffer);
  }
}

/** Whether it can go there as it is. */
export function isFor(message: EncodedMessage, address: MessageAddress, codec: Codec): boolean {
  return message.address === address && message.codec === codec;
}

/**
 * The message for where it goes now: its owner's name and number are part of it, and so is the payload, which brokers of another
 * generation may want in other bytes. The same one where nothing is different.
 */
export function readdressed(message: EncodedMessage, address: MessageAddress, codec: Codec): EncodedMessage {
  if (isFor(message, address, codec)) {
    return message;
  }
  const payload = payloadOf(message);
  const { fields, codec: before } = message;
  if (before === codec || before.encode === codec.encode || !before.decode) {
    return encodeMessage(fields, payload, before, address);
  }
  const anew = encode(codec, before.decode(payload) as never);
  return encodeMessage({ ...fields, payloadLength: anew.length }, anew, codec, address);
}

/** A view: it must not be changed. */
export function payloadOf({ fields, address, request }: EncodedMessage): Uint8Array {
  return payloadIn(request, fields, address);
}

/** The bytes of the encoded message, which is what the broker's limit counts. */
export function sizeOf({ request }: EncodedMessage): number {
  return requestSize(request);
}
