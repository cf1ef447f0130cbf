/** A message that is being acknowledged. */
export interface AcknowledgedMessage {
  /** The topic name, without the partition suffix. */
  topic: string;
  /** The partition index, if the topic is partitioned. */
  partition: number | undefined;
  /** The subscription name. */
  subscription: string;
  /** The URL of the broker that receives the acknowledgement. */
  url: string;
  /** The message attributes. This is the same object as `Message.attributes`. */
  attributes: Readonly<Record<string, string>>;
}

/** A callback that is called when an operation completes. If the operation failed, `error.reason` holds the cause. */
export type OnEnd = (error?: { reason: unknown }) => void;

/** Called before a message is acknowledged. The returned function is called when the Ack call completes. */
export type AcknowledgeHook = (message: AcknowledgedMessage) => OnEnd;
