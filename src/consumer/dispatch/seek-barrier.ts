import { optionalTimeoutMs } from "../../cluster/operations/optional-query.ts";
import { type Epoch, epochOf } from "../../cluster/topics/subscription-epochs.ts";
import { nextTurn } from "../../lib/event-loop.ts";
import { now } from "../../lib/time.ts";
import { waitFor } from "../../lib/timeout.ts";

/** Readers that follow each other more closely are like one that keeps running, which relies on the periodic check. */
const minIntervalMs = 1_000;

/** The subscription that a barrier belongs to. */
interface BarrierHost {
  readonly options: { readonly topic: string; readonly subscription: string };
  /** Never rejects. */
  checkForSeek(): Promise<unknown>;
}

/**
 * Keeps a reader that starts after a seek from the messages that were buffered before it. Brokers do not announce a
 * seek, so the reader waits for a health check. One that directly follows `subscribe` or another reader need not wait,
 * unless this process has made a seek meanwhile.
 */
export class SeekBarrier {
  /** Whether the reader must not take a message yet. */
  isClosed = false;
  readonly #host: BarrierHost;
  #hasReader = false;
  #wasUnattended = false;
  #closedAt = Number.NEGATIVE_INFINITY;
  #epoch: Epoch | undefined;

  constructor(host: BarrierHost) {
    this.#host = host;
  }

  /** Call when `subscribe` resolves too. */
  onReaderEnd(): void {
    this.#hasReader = false;
    // Otherwise, readers that last for less than a round trip would never get a message.
    if (!this.isClosed) {
      void nextTurn().then(() => (this.#wasUnattended = !this.#hasReader));
    }
  }

  onReaderStart(onOpened: () => void): void {
    const { topic, subscription } = this.#host.options;
    const epoch = epochOf(topic, subscription);
    const isDue = this.#wasUnattended && now() - this.#closedAt >= minIntervalMs;
    if (!this.isClosed && (isDue || epoch !== (this.#epoch ?? epoch))) {
      this.isClosed = true;
      this.#closedAt = now();
      void waitFor(this.#host.checkForSeek(), optionalTimeoutMs()).then(() => {
        this.isClosed = false;
        onOpened();
      });
    }
    this.#hasReader = true;
    this.#wasUnattended = false;
    this.#epoch = epoch;
  }
}
