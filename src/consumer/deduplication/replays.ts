import { setBounded } from "../../lib/bounded-collections.ts";
import { type Delivery, offsetOf } from "../delivery.ts";
import { createSequenceSet } from "./sequence-set.ts";

/** The offsets whose acknowledgement a broker has accepted, by subscription and partition. Uses up to about 4 MiB. */
const acknowledgedOffsets = createSequenceSet(16_384);
/** The latest publish time of the messages that closed consumers have acknowledged, by subscription. */
const publishTimes = new Map<string, number>();
const maxSubscriptions = 16_384;

/**
 * Recognizes the messages that return because another process has rewound or recreated a subscription. A resend has an
 * offset of its own, whereas a replay repeats an offset whose acknowledgement has succeeded.
 */
export class Replays {
  readonly #name: string;
  #latestPublishTime = 0;
  #isClosed = false;
  /**
   * Only a subscription without consumers can be rewound, so a replayed message was acknowledged by a consumer that had
   * closed when this one started. Other messages that repeat an offset come from a takeover, a broker that has lost its
   * cursor, or a new log.
   */
  readonly #replayableUntil: number;

  constructor(topic: string, subscription: string) {
    this.#name = `${topic} ${subscription}`;
    this.#replayableUntil = publishTimes.get(this.#name) ?? Number.NEGATIVE_INFINITY;
  }

  /** Called when the broker has accepted the acknowledgement of a message. */
  confirm({ source, message }: Delivery): void {
    acknowledgedOffsets.add(`${this.#name} ${source.partition}`, offsetOf(message));
    this.#latestPublishTime = Math.max(this.#latestPublishTime, message.publishTime);
    // The last acknowledgements are confirmed while the consumer is closing.
    if (this.#isClosed) {
      this.close();
    }
  }

  /** Lets later consumers receive this one's messages again. */
  close(): void {
    this.#isClosed = true;
    const latest = Math.max(this.#latestPublishTime, publishTimes.get(this.#name) ?? 0);
    setBounded(publishTimes, this.#name, latest, maxSubscriptions);
  }

  has({ source, message }: Delivery): boolean {
    return (
      source.dispatch !== "non-reliable" &&
      message.publishTime <= this.#replayableUntil &&
      acknowledgedOffsets.has(`${this.#name} ${source.partition}`, offsetOf(message))
    );
  }
}
