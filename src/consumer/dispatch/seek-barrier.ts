import { optionalTimeoutMs } from "../../cluster/operations/optional-query.ts";
import { type Epoch, epochOf } from "../../cluster/topics/subscription-epochs.ts";
import { nextTurn } from "../../lib/event-loop.ts";
import { waitFor } from "../../lib/timeout.ts";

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
    if (!this.isClosed && (this.#wasUnattended || epoch !== (this.#epoch ?? epoch))) {
      this.isClosed = true;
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
