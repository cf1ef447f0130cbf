import { toBinary } from "@bufbuild/protobuf";
import { type StreamMessage, StreamMessageSchema } from "../../../gen/danube/danube_api_pb.ts";

/** A message and its offset in the topic. */
export interface LogEntry {
  readonly offset: bigint;
  readonly message: StreamMessage;
}

/** A message in the queue of a consumer. */
export interface QueuedEntry extends LogEntry {
  /** The number of this delivery. Omitted for a non-reliable message, which is delivered only once. */
  readonly deliveryCount?: number;
}

/** Encodes a message for delivery, adding its offset. */
export function encodeForDelivery({ offset, message, deliveryCount = 1 }: QueuedEntry): Uint8Array {
  const msgId = { ...(message.msgId as NonNullable<StreamMessage["msgId"]>), topicOffset: offset };
  return toBinary(StreamMessageSchema, { ...message, msgId, deliveryCount });
}

/** Returns a copy of the message with the checkpoint as an attribute. */
export function withCheckpoint({ offset, message }: LogEntry, checkpoint: string): LogEntry {
  const attributes = { ...message.attributes, "x-danube-checkpoint-b64": checkpoint };
  return { offset, message: { ...message, attributes } };
}

/**
 * Returns the key that KeyShared subscriptions use to distribute a message: its routing key or, if it has none, the
 * producer name.
 */
export function keyOf({ message: { routingKey, producerName } }: LogEntry): string {
  return routingKey ?? producerName;
}
