import {
  MsgID,
  type ReceiveRequest,
  receiveMessages as receiveByTable,
  StreamMessage,
} from "../../gen/danube/danube_api_wire.ts";
import { copyBytes } from "../lib/bytes.ts";
import { map, string } from "./message.ts";
import type { RpcMethod } from "./rpc.ts";

/** A payload is copied if it would otherwise keep more than this many unrelated bytes of a receive buffer in memory. */
const maxRetainedBytes = 16_384;

/** A message received from a broker. */
export type DeliveredMessage = Omit<StreamMessage, "publishTime"> & { publishTime: number };

/**
 * The ReceiveMessages method with a hand-written decoder, because the generated decoder would dominate the cost of
 * receiving a message. It skips unknown fields. For unexpected input, such as malformed data,
 * the generated decoder is used.
 */
export const receiveMessages: RpcMethod<ReceiveRequest, DeliveredMessage> = {
  ...receiveByTable,
  output: {
    encode: ({ publishTime = 0, ...message }) => StreamMessage.encode({ ...message, publishTime: BigInt(publishTime) }),
    decode: (encoded) => decodeFast(encoded) ?? decodeGeneric(encoded),
  },
};

function decodeGeneric(encoded: Uint8Array): DeliveredMessage {
  const message = StreamMessage.decode(encoded);
  return { ...message, publishTime: Number(message.publishTime) };
}

const stringField = string(5);
const attributesField = map(7);

/** Copies the payload of a long-lived message if it would otherwise retain a large receive buffer. */
export function compact(message: DeliveredMessage): void {
  const { payload } = message;
  if (payload.buffer.byteLength - payload.length > maxRetainedBytes) {
    message.payload = copyBytes(payload);
  }
}

/** Caches the base-36 parts of the latest message ID. Formatting is slow, and consecutive IDs share these parts. */
const idPartsCache = { producerId: 0n, producer: "0", publishTime: 0, time: "0" };

/**
 * Returns a message ID that is stable across redeliveries, since a delivery count restarts when the topic moves. The
 * offset alone is not unique, because offsets restart when a topic's log is lost. The ID therefore also includes the producer
 * ID, publish time and request ID.
 */
export function idOf({ msgId, publishTime, requestId }: DeliveredMessage): string {
  const { topicOffset = 0n, producerId = 0n, topicName = "" } = msgId ?? {};
  if (producerId !== idPartsCache.producerId) {
    idPartsCache.producerId = producerId;
    idPartsCache.producer = producerId.toString(36);
  }
  if (publishTime !== idPartsCache.publishTime) {
    idPartsCache.publishTime = publishTime;
    idPartsCache.time = publishTime.toString(36);
  }
  return `${topicName}:${topicOffset}:${idPartsCache.producer}:${idPartsCache.time}:${requestId.toString(36)}`;
}

/** A cache entry: encoded bytes and their decoded value. */
interface CacheEntry<V> {
  readonly bytes: Uint8Array;
  readonly value: V;
}

type NameCache = (CacheEntry<string> | undefined)[];

/** Direct-mapped caches of encoded values. Only a few producers and attribute names are in use at a time. */
const originCache: (CacheEntry<Omit<MsgID, "topicOffset">> | undefined)[] = new Array(256).fill(undefined);
const producerNames: NameCache = new Array(256).fill(undefined);
const attributeNames: NameCache = new Array(256).fill(undefined);

/** The offset after the varint that `readVarint` last read. */
let varintEnd = 0;

/** Reads a varint. Returns -1 if the varint is longer than 49 bits or does not end before the offset `end`. */
function readVarint(encoded: Uint8Array, start: number, end: number): number {
  let value = 0;
  for (let position = start, scale = 1; position < end && scale < 2 ** 49; scale *= 0x80) {
    const byte = encoded[position++] as number;
    value += (byte & 0x7f) * scale;
    if (byte < 0x80) {
      varintEnd = position;
      return value;
    }
  }
  return -1;
}

/** The highest field numbers that the generated tables know. Newer brokers add fields after them. */
const lastMessageField = 11;
const lastIdField = 5;

/** Returns the offset after the field at `start`, or -1 if it is malformed or its number is not above `lastKnown`. */
function skipUnknownField(encoded: Uint8Array, start: number, end: number, lastKnown: number): number {
  const tag = readVarint(encoded, start, end);
  if (tag < 8 * (lastKnown + 1)) {
    return -1;
  }
  const next = endOfValue(encoded, varintEnd, end, tag % 8);
  return next <= end ? next : -1;
}

function endOfValue(encoded: Uint8Array, start: number, end: number, wireType: number): number {
  switch (wireType) {
    case 0:
      // Unlike `readVarint`, this accepts all 64 bits.
      for (let position = start; position < start + 10; position++) {
        if ((encoded[position] as number) < 0x80) {
          return position + 1;
        }
      }
      return -1;
    case 1:
      return start + 8;
    case 2: {
      const length = readVarint(encoded, start, end);
      return length < 0 ? -1 : varintEnd + length;
    }
    case 5:
      return start + 4;
    default:
      return -1;
  }
}

function startsWith(encoded: Uint8Array, start: number, end: number, prefix: Uint8Array): boolean {
  if (prefix.length > end - start) {
    return false;
  }
  for (let i = 0; i < prefix.length; i++) {
    if (encoded[start + i] !== prefix[i]) {
      return false;
    }
  }
  return true;
}

function readId(encoded: Uint8Array, start: number, end: number): MsgID {
  // Index the cache by the first byte of the producer ID, which is random and follows the field tag.
  const slot = encoded[start + 1] ?? 0;
  const origin = originCache[slot];
  if (origin && startsWith(encoded, start, end, origin.bytes)) {
    const { producerId, topicName, brokerAddr } = origin.value;
    let position = start + origin.bytes.length;
    let offset = 0;
    if (position < end && encoded[position] === 0x28) {
      offset = readVarint(encoded, position + 1, end);
      position = offset < 0 ? -1 : varintEnd;
    }
    while (position >= 0 && position < end) {
      position = skipUnknownField(encoded, position, end, lastIdField);
    }
    if (position === end) {
      return { producerId, topicName, brokerAddr, topicOffset: BigInt(offset) };
    }
  }
  const id = MsgID.decode(encoded.subarray(start, end));
  const { topicOffset, ...value } = id;
  const prefix = MsgID.encode(value);
  if (startsWith(encoded, start, end, prefix)) {
    originCache[slot] = { bytes: prefix, value };
  }
  return id;
}

function readName(cache: NameCache, encoded: Uint8Array, start: number, end: number): string {
  // Many names have the same ending, such as "-id".
  const slot = ((encoded[end - 1] as number) + 31 * (end - start)) % cache.length;
  const cached = cache[slot];
  if (cached && cached.bytes.length === end - start && startsWith(encoded, start, end, cached.bytes)) {
    return cached.value;
  }
  const name = copyBytes(encoded.subarray(start, end));
  const value = stringField.read(name, "");
  cache[slot] = { bytes: name, value };
  return value;
}

/** Adds a map entry to `attributes`. Only a short name followed by a short value takes the fast path. */
function readAttribute(encoded: Uint8Array, start: number, end: number, attributes: Record<string, string>): void {
  const nameEnd = endOfShortField(encoded, start, 0x0a);
  if (nameEnd >= 0 && endOfShortField(encoded, nameEnd, 0x12) === end) {
    const name = readName(attributeNames, encoded, start + 2, nameEnd);
    // An assignment to an inherited name, such as `__proto__`, might not create a property.
    if (!(name in attributes)) {
      attributes[name] = stringField.read(encoded.subarray(nameEnd + 2, end), "");
      return;
    }
  }
  attributesField.read(encoded.subarray(start, end), attributes);
}

/** Returns the offset after the field at `start`, or -1 unless it has this tag and a one-byte length. */
function endOfShortField(encoded: Uint8Array, start: number, tag: number): number {
  const length = encoded[start + 1] as number;
  return encoded[start] === tag && length < 0x80 ? start + 2 + length : -1;
}

/** Decodes a message on the fast path. Returns `undefined` if the message requires the generated decoder. */
function decodeFast(encoded: Uint8Array): DeliveredMessage | undefined {
  // Use a spread to avoid V8's pretenuring. If objects from an object literal survive a garbage collection, V8
  // allocates later objects from that literal in the old generation.
  const result: DeliveredMessage = { ...empty, attributes: {} };
  for (let position = 0; position < encoded.length;) {
    const tag = encoded[position] as number;
    if (tag >> 3 > lastMessageField) {
      position = skipUnknownField(encoded, position, encoded.length, lastMessageField);
      if (position < 0) {
        return undefined;
      }
      continue;
    }
    // A varint value, or the length of a delimited field.
    const value = readVarint(encoded, position + 1, encoded.length);
    const start = varintEnd;
    const end = (tag & 7) === 2 ? start + value : start;
    if (value < 0 || end > encoded.length) {
      return undefined;
    }
    position = end;
    switch (tag) {
      case 0x08:
        result.requestId = BigInt(value);
        break;
      case 0x12:
        result.msgId = readId(encoded, start, end);
        break;
      case 0x1a:
        // No copy is needed here, because the application gets a separate copy. See also `compact`.
        result.payload = encoded.subarray(start, end);
        break;
      case 0x20:
        result.publishTime = value;
        break;
      case 0x2a:
        result.producerName = value === 0 ? "" : readName(producerNames, encoded, start, end);
        break;
      case 0x3a:
        readAttribute(encoded, start, end, result.attributes);
        break;
      case 0x40:
        result.schemaId = BigInt(value);
        break;
      case 0x48:
        if (value >= 2 ** 32) {
          return undefined;
        }
        result.schemaVersion = value;
        break;
      case 0x52:
        result.routingKey = stringField.read(encoded.subarray(start, end), "");
        break;
      case 0x58:
        if (value >= 2 ** 32) {
          return undefined;
        }
        result.deliveryCount = value;
        break;
      default:
        return undefined;
    }
  }
  return result;
}

const empty: DeliveredMessage = decodeGeneric(new Uint8Array(0));
