import { isDanubeError } from "../errors.ts";
import type { SentMessage } from "../producer/hooks.ts";
import type { Outbox } from "./metrics.ts";
import type { OperationEnd } from "./operations.ts";

/** The key that attaches a `SendTracker` to a message's attributes. Symbol keys are not sent to brokers. */
const trackerKey = Symbol("@danube-messaging/client/otel");

/** Tracks one `send` call until it settles. */
export class SendTracker {
  readonly #outbox: Outbox;
  #attempts = 0;
  #lastMessage: SentMessage | undefined;

  constructor(outbox: Outbox) {
    this.#outbox = outbox;
    outbox.queued++;
  }

  /** Returns the `SendTracker` attached to a message. */
  static of({ attributes }: SentMessage): SendTracker | undefined {
    return (attributes as { [trackerKey]?: SendTracker })[trackerKey];
  }

  attachTo(attributes: Readonly<Record<string, string>>): Record<string, string> {
    return { ...attributes, [trackerKey]: this } as Record<string, string>;
  }

  /** Called for each attempt to send the message to a broker. */
  onAttempt(message: SentMessage): void {
    if (++this.#attempts === 1) {
      this.#outbox.queued--;
      this.#outbox.inFlight++;
    }
    this.#lastMessage = message;
    this.#outbox.url = message.url;
  }

  /** Returns the details to record when the send settles. `partition` is set if the message was accepted. */
  end(error: { reason: unknown } | undefined, partition: number | undefined): OperationEnd {
    this.#outbox[this.#lastMessage ? "inFlight" : "queued"]--;
    const { url, size, partition: attemptedPartition = partition } = this.#lastMessage ?? {};
    const resends = this.#attempts - 1;
    const reason = error?.reason;
    const outcome = error ? (isDanubeError(reason) ? reason.outcome : "not-sent") : "acknowledged";
    return {
      error,
      isUnsent: outcome === "not-sent",
      partition: attemptedPartition,
      url,
      details: {
        ...(size !== undefined && { "messaging.message.body.size": size }),
        ...(resends > 0 && { "messaging.danube.message.resend_count": resends }),
        ...(outcome !== undefined && { "messaging.danube.message.outcome": outcome }),
      },
    };
  }
}
