import { withTimeLimit } from "../../../lib/timeout.ts";
import { sleep } from "../../../lib/timers.ts";
import { isStatusFailure } from "../../../transport/call-failure.ts";
import { type ConsumerStream, type ConsumerStreamListener, streamEndDelayMs } from "../consumer-stream.ts";
import type { SessionView } from "../interfaces.ts";
import { closeTimeoutMs, furtherName, type Membership } from "../membership.ts";

/** Brokers remove a consumer that has had neither a stream nor a health check for 30 s. */
const keepAliveIntervalMs = 2_000;

export interface PausingSession
  extends Pick<SessionView, "options" | "driver" | "closing" | "stream" | "messages" | "outage"> {
  /** Continues on the stream that `open` opens, or on the current one if that fails. Resolves with whether it opened. */
  switchConsumer(open: (listener: ConsumerStreamListener) => Promise<ConsumerStream>): Promise<boolean>;
  /** Ends a stream whose consumer the broker no longer knows. */
  onForgotten(stream: ConsumerStream): Promise<void>;
}

/**
 * Pauses and resumes the delivery to a shared consumer, for which Danube has no call. If a consumer subscribes again
 * under its own name, the broker ends its stream, and leaves its messages with it. The contract tests pin this.
 *
 * Any new stream of that consumer would have its messages redelivered, including the running ones. While it holds any,
 * the session therefore resumes under another name. The paused consumer is then retired: it is kept alive until its
 * messages are finished.
 */
export class PausedConsumers {
  readonly #session: PausingSession;
  readonly #membership: Membership;
  /** The retired consumers, with their names. */
  readonly #retired = new Map<ConsumerStream, string>();
  #isWatching = false;

  constructor(session: PausingSession, membership: Membership) {
    this.#session = session;
    this.#membership = membership;
  }

  /**
   * Asks the broker to pause `stream`, which takes effect after the messages that are on their way. Resolves with
   * whether it has taken effect yet.
   */
  async pause(stream: ConsumerStream, signal: AbortSignal): Promise<boolean> {
    try {
      await this.#membership.withLock(signal, async () => {
        // The broker may have released the messages of a stream whose connection is lost.
        if (signal.aborted || stream.result || stream.call?.isConnectionReplaced()) {
          return;
        }
        stream.pause ??= "requested";
        void this.#watch();
        const { consumerId } = await this.#session.driver.subscribe(stream.owner, this.#membership.name, signal);
        if (consumerId !== stream.consumerId) {
          stream.end({ kind: "moved" });
        }
      });
    } catch (reason) {
      // Without a response, the request may still arrive.
      if (isStatusFailure(reason) && stream.pause === "requested") {
        stream.pause = undefined;
      }
    }
    // The end of the stream may follow the response.
    await sleep(streamEndDelayMs, signal);
    return stream.pause === "paused";
  }

  /** Whether the broker still knows the paused consumer. If it does not, the session recovers. Never rejects. */
  async verify(stream: ConsumerStream, signal: AbortSignal): Promise<boolean> {
    const isAlive = await this.#isAlive(stream, signal);
    if (isAlive === false) {
      await this.#session.onForgotten(stream);
    }
    return isAlive === true && !stream.result;
  }

  /** Whether the broker expects an acknowledgement from the current consumer or a retired one. */
  holdsMessages(consumer: ConsumerStream): boolean {
    const { messages, stream } = this.#session;
    return messages?.ledger.hasMessagesOf(consumer === stream ? undefined : consumer) === true;
  }

  /** Whether the application's own name is free again. A restarted process replaces only the consumer with that name. */
  mayReturnToName(): boolean {
    const { name, isNameUnique } = this.#session.options;
    return !isNameUnique && this.#membership.name !== name && ![...this.#retired.values()].includes(name);
  }

  /**
   * Resumes the delivery. Resolves with `false` if the broker refuses a successor, as at a consumer limit. A consumer
   * that holds messages then stays paused.
   */
  async resume(stream: ConsumerStream, signal: AbortSignal): Promise<boolean> {
    const { options, driver } = this.#session;
    const name = this.#membership.name;
    const holdsMessages = this.holdsMessages(stream);
    const mayReturn = this.mayReturnToName();
    const needsSuccessor = holdsMessages || mayReturn;
    if (needsSuccessor && (await this.verify(stream, signal))) {
      const nextName = mayReturn ? options.name : furtherName(options.name);
      const open = (listener: ConsumerStreamListener) =>
        this.#membership.joinAs(nextName, stream.owner, this.#retiring(stream, name, listener), signal);
      if (await this.#session.switchConsumer(open)) {
        return true;
      }
    }
    if (!holdsMessages) {
      // The new stream would redeliver a message whose acknowledgement has not arrived.
      await driver.flush();
      stream.end({ kind: "resubscribe" });
    }
    return !needsSuccessor;
  }

  /** Removes the paused and the retired consumers, which passes their messages to the replicas. Never rejects. */
  async removeAll(): Promise<void> {
    const { stream } = this.#session;
    const current = stream?.pause && !stream.result ? this.#remove(stream, this.#membership.name) : undefined;
    await Promise.all([current, this.removeRetired()]);
  }

  /** Never rejects. */
  async removeRetired(): Promise<void> {
    await Promise.all(Array.from(this.#retired, ([consumer, name]) => this.#remove(consumer, name)));
  }

  /** Wraps the listener of a successor's stream, so that `previous` is retired before the first message arrives. */
  #retiring(previous: ConsumerStream, name: string, listener: ConsumerStreamListener): ConsumerStreamListener {
    return {
      ...listener,
      onOpen: (stream) => {
        this.#retired.set(previous, name);
        this.#session.messages?.ledger.retain(previous);
        listener.onOpen?.(stream);
      },
    };
  }

  /** Keeps the consumers alive, and with them the process, which may have no open stream. */
  async #watch(): Promise<void> {
    if (this.#isWatching) {
      return;
    }
    this.#isWatching = true;
    await this.#session.closing.withSignal(async (signal) => {
      for (await sleep(keepAliveIntervalMs, signal); !signal.aborted; await sleep(keepAliveIntervalMs, signal)) {
        const { stream } = this.#session;
        const paused = stream?.pause && !stream.result ? stream : undefined;
        if (!paused && this.#retired.size === 0) {
          break;
        }
        for (const [consumer, name] of this.#retired) {
          void this.#checkRetired(consumer, name, signal);
        }
        // The session's own health checks are too rare in a client with thousands of consumers.
        void (paused && this.verify(paused, signal));
      }
      this.#isWatching = false;
    });
  }

  async #checkRetired(consumer: ConsumerStream, name: string, signal: AbortSignal): Promise<void> {
    const isFinished = !this.holdsMessages(consumer);
    const isAlive = await this.#isAlive(consumer, signal);
    if (isAlive === false) {
      this.#forget(consumer);
    } else if (isFinished) {
      // The removal would redeliver a message whose acknowledgement has not arrived.
      await this.#session.driver.flush();
      await (this.#retired.has(consumer) && this.#remove(consumer, name));
    }
  }

  async #remove(consumer: ConsumerStream, name: string): Promise<void> {
    const { options, driver } = this.#session;
    const holdsMessages = this.holdsMessages(consumer);
    this.#forget(consumer);
    // Without a stream, the session would not notice that another process has taken its explicit name.
    const mayBeTaken = !options.isNameUnique && name === options.name;
    if ((mayBeTaken && !holdsMessages) || this.#session.outage()?.error) {
      return;
    }
    const remove = (signal: AbortSignal) =>
      driver.closeConsumer(consumer, signal).catch(async () => {
        // A proxy may refuse the call. The end of a stream releases the messages too.
        if (holdsMessages) {
          (await driver.receive(consumer, {}, signal)).end({ kind: "ended" });
        }
      });
    await withTimeLimit(closeTimeoutMs, (limit) => this.#membership.withLock(limit, () => remove(limit))).catch(
      () => {},
    );
  }

  #forget(consumer: ConsumerStream): void {
    this.#retired.delete(consumer);
    this.#session.messages?.ledger.forget(consumer);
  }

  #isAlive(consumer: ConsumerStream, signal: AbortSignal): Promise<boolean | undefined> {
    return this.#session.driver.isAlive(consumer, signal).catch(() => undefined);
  }
}
