import type { Owner } from "../../cluster/routing/ownership.ts";
import { unlessAborted } from "../../lib/abort.ts";
import { randomUuid } from "../../lib/random-uuid.ts";
import { waitFor, withTimeLimit } from "../../lib/timeout.ts";
import { classifyConsumerError } from "../../provisioning/subscribe-errors.ts";
import { CallFailure } from "../../transport/call-failure.ts";
import type { ConsumerRef, ConsumerStream, ConsumerStreamListener } from "./consumer-stream.ts";
import type { SessionView } from "./interfaces.ts";

/**
 * How long a closing session waits for its broker. The request only has to arrive, so this also suffices on a link
 * whose round trip is longer. If it does not arrive, the broker removes the consumer after 30 s.
 */
export const closeTimeoutMs = 500;

/**
 * Adds a session's consumer to its subscription, and removes it again.
 *
 * Consumers with the same name have the same ID, so CloseConsumer ends the stream of whichever of them came last. A
 * session therefore removes the consumer only while it is that one. If it misses a takeover by a moment, the other
 * replica resubscribes, and nothing is lost.
 */
export class Membership {
  readonly #session: SessionView;
  #name: string;
  /** The latest attempt to join, including its cleanup after an abort. */
  #joining: Promise<unknown> | undefined;
  /** The consumers that have released their keys, until the session has a new one. */
  readonly #released: ConsumerRef[] = [];

  constructor(session: SessionView) {
    this.#session = session;
    this.#name = this.#chooseName();
  }

  /** The name of the session's current consumer. */
  get name(): string {
    return this.#name;
  }

  /** Subscribes at `owner`, and opens the stream. */
  join(owner: Owner, listener: ConsumerStreamListener, signal: AbortSignal): Promise<ConsumerStream> {
    const joining = this.withLock(signal, async () => {
      signal.throwIfAborted();
      const consumer = await this.#subscribe(owner, signal);
      try {
        signal.throwIfAborted();
        const stream = await this.#receive(consumer, listener, signal);
        void this.#removeReleased();
        return stream;
      } catch (reason) {
        if (signal.aborted && !this.#session.isStandby) {
          await withTimeLimit(closeTimeoutMs, (limit) => this.#remove(consumer, limit));
        }
        throw reason;
      }
    });
    this.#joining = joining.catch(() => {});
    return unlessAborted(joining, signal);
  }

  /** Like `join`, but under another name, which the session keeps if it succeeds. */
  async joinAs(
    name: string,
    owner: Owner,
    listener: ConsumerStreamListener,
    signal: AbortSignal,
  ): Promise<ConsumerStream> {
    const previous = this.#name;
    this.#name = name;
    try {
      return await this.join(owner, listener, signal);
    } catch (reason) {
      this.#name = previous;
      throw reason;
    }
  }

  /** Opens another stream for an existing consumer. */
  reopen(consumer: ConsumerRef, listener: ConsumerStreamListener, signal: AbortSignal): Promise<ConsumerStream> {
    return this.withLock(signal, () => this.#receive(consumer, listener, signal));
  }

  /**
   * Lets the broker give the keys and messages of a disconnected key-shared consumer to the others, which it does after
   * 3 s. CloseConsumer would be faster, but if the others have filters, a short pause would then lose messages. The
   * session returns under a new name, because the broker does not redeliver a consumer's own messages to it.
   */
  releaseKeys(consumer: ConsumerRef): void {
    this.#name = this.#chooseName();
    this.#released.push(consumer);
  }

  /** Removes the consumer of a stream that is about to end, so that a standby takes over at once. */
  vacate(stream: ConsumerStream): void {
    if (this.#mayRemove(stream)) {
      const remove = (limit: AbortSignal) => this.withLock(limit, () => this.#remove(stream, limit));
      withTimeLimit(closeTimeoutMs, remove).catch(() => {});
    }
  }

  /** Ends the session's stream, and removes its consumer unless another replica may be using it. Never rejects. */
  async leave(): Promise<void> {
    const { stream } = this.#session;
    const joining = this.#waitForJoin();
    if (stream && this.#mayRemove(stream)) {
      await withTimeLimit(closeTimeoutMs, (limit) => this.withLock(limit, () => this.#endAndRemove(stream, limit)));
    }
    stream?.end({ kind: "ended" });
    await joining;
  }

  async #subscribe(owner: Owner, signal: AbortSignal): Promise<ConsumerRef> {
    const { driver, options } = this.#session;
    try {
      return await driver.subscribe(owner, this.#name, signal);
    } catch (reason) {
      // The released consumer still counts towards the broker's limits.
      if (
        this.#released.length > 0 &&
        classifyConsumerError("Subscribe", reason, options.topicName).error.code === "CONSUMER_LIMIT"
      ) {
        await this.#removeReleased();
        return this.#subscribe(owner, signal);
      }
      throw reason;
    }
  }

  async #receive(
    consumer: ConsumerRef,
    listener: ConsumerStreamListener,
    signal: AbortSignal,
  ): Promise<ConsumerStream> {
    const { driver, options } = this.#session;
    try {
      return await driver.receive(consumer, listener, signal);
    } catch (reason) {
      // A blocked broker writes to a stream before it responds. It would not repeat those messages for this consumer
      // until their acknowledgement timeout.
      if (options.type === "key-shared" && reason instanceof CallFailure && reason.kind === "deadline") {
        this.releaseKeys(consumer);
      }
      throw reason;
    }
  }

  async #removeReleased(): Promise<void> {
    const remove = (consumer: ConsumerRef) => withTimeLimit(closeTimeoutMs, (limit) => this.#remove(consumer, limit));
    await Promise.all(this.#released.splice(0).map(remove));
  }

  /** Gives an aborted attempt the time to remove its consumer. */
  #waitForJoin(): Promise<unknown> | undefined {
    // A late Subscribe would recreate a temporary subscription after its deletion.
    if (!this.#joining || this.#session.options.isTemporary) {
      return this.#joining;
    }
    return this.#isBrokerDown() ? undefined : waitFor(this.#joining, closeTimeoutMs);
  }

  #isBrokerDown(): boolean {
    return this.#session.outage()?.error !== undefined;
  }

  async #endAndRemove(stream: ConsumerStream, signal: AbortSignal): Promise<void> {
    // Another consumer of this client may have held the lock, and taken over.
    const removed = this.#mayRemove(stream) && this.#remove(stream, signal);
    // A message for a key-shared consumer that exists without a stream would wait for the next publish.
    if (this.#session.options.type !== "key-shared") {
      stream.end({ kind: "ended" });
    }
    await removed;
  }

  #mayRemove(stream: ConsumerStream): boolean {
    // A paused consumer is removed by `PausedConsumers`.
    if (this.#isBrokerDown() || stream.pause) {
      return false;
    }
    return this.#session.options.isNameUnique
      ? !stream.result || stream.result.kind === "resubscribe"
      : !stream.result && !stream.call?.isConnectionReplaced();
  }

  /** Never rejects, because a proxy may refuse the call. */
  async #remove(consumer: ConsumerRef, signal: AbortSignal): Promise<void> {
    const session = this.#session;
    // A broker skips the messages that no consumer's filter matches. For a consumer that has only disconnected, it keeps
    // them for 3 s, in which a successor can arrive.
    const protectsKeys =
      hasKeyFilters(session) && (await session.resolveDispatch(signal, consumer.owner.target)) !== "non-reliable";
    if (!protectsKeys) {
      await session.driver.closeConsumer(consumer, signal).catch(() => {});
    }
  }

  /** Replicas of a key-shared subscription each get keys, even if the application gives them the same name. */
  #chooseName(): string {
    const { type, name } = this.#session.options;
    return type === "key-shared" ? furtherName(name) : name;
  }

  /** If the first Subscribe calls of a subscription overlap, the broker keeps only one of their consumers. */
  withLock<T>(signal: AbortSignal, operation: () => Promise<T>): Promise<T> {
    const { topicName, subscription, lock } = this.#session.options;
    return lock(`${topicName} ${subscription}`, signal, operation);
  }
}

/** Returns a name that no other consumer has, and that still shows which replica it belongs to. */
export function furtherName(name: string): string {
  return `${name}-${randomUuid().slice(0, 8)}`;
}

export function hasKeyFilters({ options }: SessionView): boolean {
  return options.keys !== undefined && options.keys.length > 0;
}
