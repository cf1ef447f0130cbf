import type { TopicProducer } from "../setup/registration.ts";

interface QueueCounts {
  readonly added: number;
  readonly settled: number;
}

/**
 * Lets a registration outlast the message that started it, while others are queued. Once an outage has lasted for a
 * whole timeout, each message reaches the front just before its deadline, and none has the time to register.
 */
export class QueueRecovery {
  readonly #topicProducer: TopicProducer;
  readonly #counts: QueueCounts;
  #controller: AbortController | undefined;
  #addedAtStart = 0;

  constructor(topicProducer: TopicProducer, counts: QueueCounts) {
    this.#topicProducer = topicProducer;
    this.#counts = counts;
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
    this.#topicProducer.get(controller.signal).then(onEnd, onEnd);
  }

  /**
   * Stops waiting if the queue is empty, or if a message that is newer than the wait has settled. A hung call or a long
   * backoff would otherwise prolong the outage for messages with a short timeout.
   */
  onSettled(): void {
    const { added, settled } = this.#counts;
    if (this.#controller && (settled === added || settled > this.#addedAtStart)) {
      this.#controller.abort();
      this.#controller = undefined;
    }
  }
}
