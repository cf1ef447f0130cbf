import {
  MsgID,
  type ReceiveRequest,
  receiveMessages as receiveByTable,
  StreamMessage,
} from "../../gen/danube/danube_api_wire.ts";
import { map, string } from "./message.ts";
import type { RpcMethod } from "./rpc.ts";

/** What a payload may keep of the bytes that came with it, to save a copy. */
const maxBeside = 16_384;

/** A message as brokers deliver it. */
export type DeliveredMessage = Omit<StreamMessage, "publishTime"> & { publishTime: number };

/**
 * ReceiveMessages with a hand-written decoder, since the generated table would take longer than everything else that a
 * message costs. The decoder leaves all that it does not expect to the table, including new fields and errors.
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

/** For a message that is kept for long: its payload no longer keeps much of the bytes that came with it. */
export function compact(message: DeliveredMessage): void {
  const { payload } = message;
  if (payload.buffer.byteLength - payload.length > maxBeside) {
    message.payload = payload.slice();
  }
}

/** Of the latest id: messages in a row have the same, and digits of base 36 are slow to make. */
const last = { producerId: 0n, producer: "0", publishTime: 0, time: "0" };

/** The same for all copies of a message, which brokers do not mark. Offsets begin anew when a log is lost, so the producer's fields are part of it. */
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

/** Bytes that came before, and what they mean. */
interface Known<V> {
  readonly bytes: Uint8Array;
  readonly value: V;
}

/** By a byte of theirs: a few producers at a time. */
const origins: (Known<Omit<MsgID, "topicOffset">> | undefined)[] = new Array(256).fill(undefined);
const names: (Known<string> | undefined)[] = new Array(256).fill(undefined);

/** Where the number ends that `readNumber` has read. */
let next = 0;

/** A number of up to 49 bits, in front of `end`. -1 for anything else. */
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
  // The second byte is the first one of the producer's id, which is a random number.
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

/** `undefined` for what has to be read by the table. */
function read(encoded: Uint8Array): DeliveredMessage | undefined {
  // A copy: V8 takes literals that outlive a collection for long-lived, and makes all later ones so.
  const result: DeliveredMessage = { ...empty, attributes: {} };
  for (let at = 0; at < encoded.length; ) {
    const tag = encoded[at] as number;
    // A number, or the length of what follows.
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
        // No copy: programs get one of their own, and see `compact`.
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
