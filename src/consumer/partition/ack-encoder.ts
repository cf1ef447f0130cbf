import { ack, MsgID } from "../../../gen/danube/danube_api_wire.ts";
import { createBufferPool } from "../../lib/buffer-pool.ts";
import { writeUint32 } from "../../lib/bytes.ts";
import { prefixBytes } from "../../transport/broker-transport.ts";
import { frameMessage } from "../../transport/grpc/messages.ts";
import { varintLength, writeVarint } from "../../wire/bytes.ts";
import type { DeliveredMessage } from "../../wire/delivered-message.ts";

// A specialized encoder for Ack requests. Every message needs an Ack request, and the generic encoder would dominate
// the cost per message. A unit test compares the output with that of protobuf-es.

/** The `msg_id` fields that are the same for all messages from one producer. Only the offset differs. */
interface Origin {
  readonly topicName: string;
  readonly brokerAddr: string;
  readonly encoded: Uint8Array;
}

/** Maximum number of cached origins. Most topics have few producers. */
const maxOrigins = 100;
/** Requests share slabs, because an ArrayBuffer costs more than the encoding. They are left to the garbage collector. */
const slabBytes = 4_096;
const pool = /* @__PURE__ */ createBufferPool(slabBytes, 0);

/** Returns a function that encodes the Ack request for a message, including the gRPC frame prefix. */
export function createAckEncoder(subscriptionName: string): (message: DeliveredMessage) => Uint8Array {
  const name = ack.input.encode({ subscriptionName });
  const origins = new Map<bigint, Origin>();

  function originOf({ producerId, topicName, brokerAddr }: NonNullable<DeliveredMessage["msgId"]>): Origin {
    const cached = origins.get(producerId);
    if (cached?.topicName === topicName && cached.brokerAddr === brokerAddr) {
      return cached;
    }
    if (origins.size >= maxOrigins) {
      origins.clear();
    }
    const encoded = MsgID.encode({ producerId, topicName, brokerAddr });
    const origin: Origin = { topicName, brokerAddr, encoded };
    origins.set(producerId, origin);
    return origin;
  }

  return ({ requestId, msgId }) => {
    const request = Number(requestId);
    const offset = Number(msgId?.topicOffset);
    if (!msgId || !Number.isSafeInteger(request) || !Number.isSafeInteger(offset)) {
      return frameMessage(ack.input.encode({ requestId, msgId, subscriptionName }));
    }
    const { encoded } = originOf(msgId);
    const idLength = encoded.length + varintFieldLength(offset);
    const length = varintFieldLength(request) + 1 + varintLength(idLength) + idLength + name.length;
    const size = prefixBytes + length;
    const bytes = size > slabBytes ? new Uint8Array(size) : pool.allocate(size).bytes;
    writeUint32(bytes, 1, length);
    let pos = writeField(bytes, prefixBytes, 0x08, request);
    bytes[pos++] = 0x12;
    pos = writeVarint(bytes, pos, idLength);
    bytes.set(encoded, pos);
    pos = writeField(bytes, pos + encoded.length, 0x28, offset);
    bytes.set(name, pos);
    return bytes;
  };
}

/** Writes a tagged varint field. Protobuf omits fields whose value is 0. */
function writeField(bytes: Uint8Array, pos: number, tag: number, value: number): number {
  if (value === 0) {
    return pos;
  }
  bytes[pos] = tag;
  return writeVarint(bytes, pos + 1, value);
}

function varintFieldLength(value: number): number {
  return value === 0 ? 0 : 1 + varintLength(value);
}
