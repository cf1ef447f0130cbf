/** A message that is being acknowledged. */
export interface AcknowledgedMessage {
  /** The topic, without the partition. */
  topic: string;
  /** The partition, of a partitioned topic. */
  partition: number | undefined;
  /** The subscription. */
  subscription: string;
  /** The URL of the broker. */
  url: string;
  /** The object that `Message.attributes` gives, too. */
  attributes: Readonly<Record<string, string>>;
}

/** Called at the end of something; `error`: it has failed. */
export type OnEnd = (error?: { reason: unknown }) => void;

/** Called before a message is acknowledged. Its result is called when the call to the broker has ended. */
export type AcknowledgeHook = (message: AcknowledgedMessage) => OnEnd;
