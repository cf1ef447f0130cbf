import {
  MsgID,
  type ReceiveRequest,
  receiveMessages as receiveByTable,
  StreamMessage,
} from "../../gen/danube/danube_api_wire.ts";
import { map, string } from "./message.ts";
import type { RpcMethod } from "./rpc.ts";

/** A payload is copied if it would otherwise keep more than this many unrelated bytes of a receive buffer in memory. */
const maxBeside = 16_384;

/** A message received from a broker. */
export type DeliveredMessage = Omit<StreamMessage, "publishTime"> & { publishTime: number };

/**
 * The ReceiveMessages method with a hand-written decoder, because the generated decoder would dominate the cost of
 * receiving a message. For unexpected input, such as unknown fields or malformed data, the generated decoder is used.
 */
export const receiveMessages: RpcMethod<ReceiveRequest, DeliveredMessage> = {
  ...receiveByTable,
  output: {
    encode: ({ publishTime = 0, ...message }) => StreamMessage.encode({ ...message, publishTime: BigInt(publishTime) }),
    decode: (encoded) => read(encoded) ?? readByTable(encoded),
  },
};

function readByTable(encoded: Uint8Array): DeliveredMessage {
  const message = StreamMessage.decode(encoded);
  return { ...message, publishTime: Number(message.publishTime) };
}

const text = string(5);
const attributes = map(7);

/** Copies the payload of a long-lived message if it would otherwise retain a large receive buffer. */
export function compact(message: DeliveredMessage): void {
  const { payload } = message;
  if (payload.buffer.byteLength - payload.length > maxBeside) {
    message.payload = payload.slice();
  }
}

/** Caches the base-36 parts of the latest message ID. Formatting is slow, and consecutive IDs share these parts. */
const last = { producerId: 0n, producer: "0", publishTime: 0, time: "0" };

/**
 * Returns a message ID that is stable across redeliveries, since brokers do not mark redelivered messages. The offset
 * alone is not unique, because offsets restart when a topic's log is lost. The ID therefore also includes the producer
 * ID, publish time and request ID.
 */
export function idOf({ msgId, publishTime, requestId }: DeliveredMessage): string {
  const { topicOffset = 0n, producerId = 0n, topicName = "" } = msgId ?? {};
  if (producerId !== last.producerId) {
    last.producerId = producerId;
    last.producer = producerId.toString(36);
  }
  if (publishTime !== last.publishTime) {
    last.publishTime = publishTime;
    last.time = publishTime.toString(36);
  }
  return `${topicName}:${topicOffset}:${last.producer}:${last.time}:${requestId.toString(36)}`;
}

/** A cache entry: encoded bytes and their decoded value. */
interface Known<V> {
  readonly bytes: Uint8Array;
  readonly value: V;
}

/** Direct-mapped caches, indexed by one byte of the encoded value. Only a few producers are active at a time. */
const origins: (Known<Omit<MsgID, "topicOffset">> | undefined)[] = new Array(256).fill(undefined);
const names: (Known<string> | undefined)[] = new Array(256).fill(undefined);

/** The offset after the varint that `readNumber` last read. */
let next = 0;

/** Reads a varint. Returns -1 if the varint is longer than 49 bits or does not end before the offset `end`. */
function readNumber(encoded: Uint8Array, start: number, end: number): number {
  let value = 0;
  for (let at = start, scale = 1; at < end && scale < 2 ** 49; scale *= 0x80) {
    const byte = encoded[at++] as number;
    value += (byte & 0x7f) * scale;
    if (byte < 0x80) {
      next = at;
      return value;
    }
  }
  return -1;
}

function startsWith(encoded: Uint8Array, start: number, end: number, known: Uint8Array): boolean {
  if (known.length > end - start) {
    return false;
  }
  for (let i = 0; i < known.length; i++) {
    if (encoded[start + i] !== known[i]) {
      return false;
    }
  }
  return true;
}

function readId(encoded: Uint8Array, start: number, end: number): MsgID {
  // Index the cache by the first byte of the producer ID, which is random and follows the field tag.
  const slot = encoded[start + 1] ?? 0;
  const origin = origins[slot];
  if (origin && startsWith(encoded, start, end, origin.bytes)) {
    const { producerId, topicName, brokerAddr } = origin.value;
    const at = start + origin.bytes.length;
    const offset = at === end ? 0 : encoded[at] === 0x28 ? readNumber(encoded, at + 1, end) : -1;
    if (offset >= 0 && (at === end || next === end)) {
      return { producerId, topicName, brokerAddr, topicOffset: BigInt(offset) };
    }
  }
  const id = MsgID.decode(encoded.subarray(start, end));
  const { topicOffset, ...value } = id;
  const common = MsgID.encode(value);
  if (startsWith(encoded, start, end, common)) {
    origins[slot] = { bytes: common, value };
  }
  return id;
}

function readName(encoded: Uint8Array, start: number, end: number): string {
  const slot = encoded[end - 1] as number;
  const known = names[slot];
  if (known && known.bytes.length === end - start && startsWith(encoded, start, end, known.bytes)) {
    return known.value;
  }
  const name = encoded.slice(start, end);
  const value = text.read(name, "");
  names[slot] = { bytes: name, value };
  return value;
}

/** Decodes a message on the fast path. Returns `undefined` if the message requires the generated decoder. */
function read(encoded: Uint8Array): DeliveredMessage | undefined {
  // Use a spread to avoid V8's pretenuring. If objects from an object literal survive a garbage collection, V8
  // allocates later objects from that literal in the old generation.
  const result: DeliveredMessage = { ...empty, attributes: {} };
  for (let at = 0; at < encoded.length; ) {
    const tag = encoded[at] as number;
    // A varint value, or the length of a delimited field.
    const value = readNumber(encoded, at + 1, encoded.length);
    const start = next;
    const end = (tag & 7) === 2 ? start + value : start;
    if (value < 0 || end > encoded.length) {
      return undefined;
    }
    at = end;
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
        result.producerName = value === 0 ? "" : readName(encoded, start, end);
        break;
      case 0x3a:
        attributes.read(encoded.subarray(start, end), result.attributes);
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
        result.routingKey = text.read(encoded.subarray(start, end), "");
        break;
      default:
        return undefined;
    }
  }
  return result;
}

const empty: DeliveredMessage = readByTable(new Uint8Array(0));
