import type { WaitUntil } from "../../lib/event-loop.ts";
import type { TopicProducer } from "../setup/registration.ts";

interface QueueCounts {
  readonly added: number;
  readonly settled: number;
  readonly responses: number;
}

/**
 * Lets a registration outlast the message that started it, while others are queued. Once an outage has lasted for a
 * whole timeout, each message reaches the front just before its deadline, and none has the time to register.
 *
 * In a Worker, each request starts with a new queue, so its registration also outlasts an empty one, unless it fails.
 * Otherwise, a timeout that suits a send but not a registration would fail every request.
 */
export class QueueRecovery {
  readonly #topicProducer: TopicProducer;
  readonly #counts: QueueCounts;
  readonly #waitUntil: WaitUntil | undefined;
  #controller: AbortController | undefined;
  #addedAtStart = 0;
  #outlastsQueue = false;

  constructor(topicProducer: TopicProducer, counts: QueueCounts, waitUntil: WaitUntil | undefined) {
    this.#topicProducer = topicProducer;
    this.#counts = counts;
    this.#waitUntil = waitUntil;
  }

  /** Waits for the producer on behalf of the whole queue. The messages report any failure. */
  start(): void {
    if (this.#controller) {
      return;
    }
    const controller = new AbortController();
    const onEnd = () => {
      if (this.#controller === controller) {
        this.#controller = undefined;
      }
    };
    this.#controller = controller;
    this.#addedAtStart = this.#counts.added;
    // A queue that has had a response is a long-lived one, such as that of a Durable Object.
    this.#outlastsQueue = this.#waitUntil !== undefined && this.#counts.responses === 0;
    const registration = this.#topicProducer.tryGet(controller.signal, () => this.#onRetry()).then(onEnd, onEnd);
    if (this.#outlastsQueue) {
      this.#waitUntil?.(registration);
    }
  }

  /**
   * Stops waiting if the queue is empty, or if a message that is newer than the wait has settled. A hung call or a long
   * backoff would otherwise prolong the outage for messages with a short timeout.
   */
  onSettled(): void {
    if (!this.#controller) {
      return;
    }
    const isNeedless = this.#isQueueEmpty() && !this.#outlastsQueue;
    if (isNeedless || this.#counts.settled > this.#addedAtStart) {
      this.#controller.abort();
      this.#controller = undefined;
    } else if (this.#isQueueEmpty() && this.#topicProducer.isFollowingMove()) {
      this.#topicProducer.state.hasMissedMove = true;
    }
  }

  /** After a failure, the registration continues only for queued messages. Returns whether to stop. */
  #onRetry(): boolean {
    this.#outlastsQueue = false;
    this.#topicProducer.state.hasMissedMove = false;
    return this.#isQueueEmpty();
  }

  #isQueueEmpty(): boolean {
    return this.#counts.settled === this.#counts.added;
  }
}
