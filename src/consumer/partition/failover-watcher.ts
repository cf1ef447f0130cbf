import type { Cluster } from "../../cluster/cluster.ts";
import { brokerUrlOf } from "../../cluster/connections/connection-pool.ts";
import { isBrokerLost } from "../../cluster/errors/disruption.ts";
import { ownerPollDelayMs } from "../../cluster/routing/owner-poll.ts";
import type { Owner } from "../../cluster/routing/ownership.ts";
import { onAbort } from "../../lib/abort.ts";
import { delay } from "../../lib/timers.ts";
import { classifyConsumerError } from "../../provisioning/subscribe-errors.ts";
import { CallFailure } from "../../transport/call-failure.ts";
import type { SessionView } from "./interfaces.ts";

/**
 * Looks for a new owner while the broker of a session's stream is unresponsive. Silence alone changes nothing, because
 * the broker may be slow. Once another broker claims the topic, the stream and all calls to its broker fail, as if that
 * broker had crashed.
 */
export class FailoverWatcher {
  readonly #cluster: Cluster;
  readonly #session: Pick<SessionView, "stream" | "closing">;
  #calls: AbortController[] = [];
  #stopSearch: (() => void) | undefined;
  #failover: { readonly from: Owner; readonly failure: CallFailure } | undefined;

  constructor(cluster: Cluster, session: Pick<SessionView, "stream" | "closing">) {
    this.#cluster = cluster;
    this.#session = session;
  }

  /** Runs a call to `owner`. The search starts when the call is overdue, and lasts until a call gets a response. */
  async run<T>(owner: Owner, signal: AbortSignal, call: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const knownFailure = this.failureOf(owner);
    if (knownFailure) {
      throw knownFailure;
    }
    if (owner !== this.#session.stream?.owner || this.#session.closing.isEnded) {
      return call(signal);
    }
    const controller = new AbortController();
    const stopListening = onAbort(signal, () => controller.abort());
    this.#calls.push(controller);
    this.#stopSearch ??= this.#search(owner);
    let isUnresponsive = false;
    try {
      return await call(controller.signal);
    } catch (reason) {
      isUnresponsive = isBrokerLost(reason);
      throw this.failureOf(owner) ?? reason;
    } finally {
      stopListening?.();
      this.#calls = this.#calls.filter((other) => other !== controller);
      if (!isUnresponsive && this.#calls.length === 0) {
        this.stop();
      }
    }
  }

  /** Returns a failure if another broker has taken over from `owner`. */
  failureOf(owner: Owner): CallFailure | undefined {
    return this.#failover?.from === owner ? this.#failover.failure : undefined;
  }

  stop(): void {
    this.#stopSearch?.();
    this.#stopSearch = undefined;
  }

  #search(owner: Owner): () => void {
    let search: AbortController | undefined;
    const stopWaiting = delay(async () => {
      search = new AbortController();
      const next = await this.#cluster.waitForNewOwner(owner, search.signal);
      if (next && !search.signal.aborted) {
        this.#onNewOwner(owner, next);
      }
    }, ownerPollDelayMs);
    return () => {
      stopWaiting();
      search?.abort();
    };
  }

  #onNewOwner(from: Owner, to: Owner): void {
    const message = `${brokerUrlOf(from.target)} is not responding, and ${brokerUrlOf(to.target)} now serves the topic`;
    const failure = new CallFailure("lost", message);
    this.#failover = { from, failure };
    this.stop();
    this.#cluster.ownership.invalidate(from, classifyConsumerError("ReceiveMessages", failure, from.topic).error);
    // The session's next lookup might otherwise start at the unresponsive broker.
    this.#cluster.ownership.confirm(to);
    for (const call of this.#calls) {
      call.abort();
    }
    const { stream } = this.#session;
    if (stream?.owner === from) {
      stream.end({ kind: "failed", reason: failure });
    }
  }
}
