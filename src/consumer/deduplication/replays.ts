import { setBounded } from "../../lib/bounded-collections.ts";
import { type Delivery, offsetOf } from "../delivery.ts";
import { createSequenceSet } from "./sequence-set.ts";

/** The offsets whose acknowledgement a broker has accepted, by subscription and partition. Uses up to about 4 MiB. */
const acknowledgedOffsets = createSequenceSet(16_384);
/** The latest publish time of those messages, by subscription. */
const publishTimes = new Map<string, { latest: number }>();
const maxSubscriptions = 16_384;

/**
 * Recognizes the messages that return because another process has rewound or recreated a subscription. A resend has an
 * offset of its own, whereas a replay repeats an offset whose acknowledgement has succeeded.
 */
export class Replays {
  readonly #name: string;
  readonly #publishTime: { latest: number };
  /**
   * Only a subscription without consumers can be rewound, so a replayed message was acknowledged before this consumer
   * started. A newer one that repeats an offset comes from a takeover, a broker that has lost its cursor, or a new log.
   */
  readonly #replayableUntil: number;

  constructor(topic: string, subscription: string) {
    this.#name = `${topic} ${subscription}`;
    this.#publishTime = publishTimes.get(this.#name) ?? { latest: Number.NEGATIVE_INFINITY };
    this.#replayableUntil = this.#publishTime.latest;
    setBounded(publishTimes, this.#name, this.#publishTime, maxSubscriptions);
  }

  /** Called when the broker has accepted the acknowledgement of a message. */
  confirm({ source, message }: Delivery): void {
    acknowledgedOffsets.add(`${this.#name} ${source.partition}`, offsetOf(message));
    this.#publishTime.latest = Math.max(this.#publishTime.latest, message.publishTime);
  }

  has({ source, message }: Delivery): boolean {
    return (
      source.dispatch !== "non-reliable" &&
      message.publishTime <= this.#replayableUntil &&
      acknowledgedOffsets.has(`${this.#name} ${source.partition}`, offsetOf(message))
    );
  }
}
