import { now } from "../../lib/time.ts";
import type { DeliveredMessage } from "../../wire/delivered-message.ts";
import type { SessionView } from "./interfaces.ts";

/** Leaves two of the six deliveries that the default policy allows. */
const riskyDeliveryCount = 4;
const minIntervalMs = 10_000;
/** Less than a message needs to use up its deliveries, and more than an application needs to set a policy of its own. */
const keySharedDelayMs = 60_000;

/**
 * A workaround for `sixth-delivery-stops-subscription`. Raises the broker's default failure policy when a message's
 * deliveries run low. If a frozen replica has used them all up, the stall check does that instead, once delivery has
 * stopped. In a key-shared subscription, only one key stops, which nothing reveals, so it is raised in any case.
 */
export class DefaultPolicyGuard {
  readonly #session: SessionView;
  #allowedAt = 0;
  /** When the policy is raised even without a redelivery. */
  #dueAt: number | undefined;

  constructor(session: SessionView) {
    this.#session = session;
    this.#dueAt = session.options.type === "key-shared" ? now() + keySharedDelayMs : undefined;
  }

  onMessage({ deliveryCount }: DeliveredMessage): void {
    const isDue = deliveryCount >= riskyDeliveryCount || (this.#dueAt !== undefined && now() >= this.#dueAt);
    if (isDue && now() >= this.#allowedAt) {
      this.#allowedAt = now() + minIntervalMs;
      void raiseDefaultPolicy(this.#session).then((isDone) => (this.#dueAt = isDone ? undefined : this.#dueAt));
    }
  }
}

/** Never rejects: resolves with `false` if a call has failed. The client replaces a stalled subscription of its own. */
export async function raiseDefaultPolicy({ options, dispatch, closing }: SessionView): Promise<boolean> {
  const { admin, topicName, isInternal } = options;
  if (!admin || isInternal || dispatch === "non-reliable") {
    return true;
  }
  return closing.withSignal((signal) => admin.raiseDefaultPolicy(topicName, signal));
}
