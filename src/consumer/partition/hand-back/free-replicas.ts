import type { DeliveredMessage } from "../../../wire/delivered-message.ts";
import { offsetOf } from "../../delivery.ts";
import type { ConsumerStream } from "../consumer-stream.ts";
import type { SessionView } from "../interfaces.ts";

/** The maximum number of offsets that one check asks the broker about. */
const maxProbes = 8;

/**
 * Finds out whether another replica of a shared subscription could start a message now. Brokers deal messages in turn,
 * and do not report who holds which. A replica counts as free if it holds no message of the partition, or has finished
 * the latest one that this consumer knows it to have received.
 */
export class FreeReplicas {
  /** The number of other replicas that were connected at the latest check. */
  connected = 0;
  readonly #session: Pick<SessionView, "options" | "driver" | "messages">;
  #lastOffset = Number.POSITIVE_INFINITY;
  /** The latest offsets that went to other replicas. The end is exclusive. */
  #othersFrom = 0;
  #othersTo = 0;

  constructor(session: Pick<SessionView, "options" | "driver" | "messages">) {
    this.#session = session;
  }

  /** The offsets that were dealt while no stream was open say nothing about the present. */
  onOpen(): void {
    this.#lastOffset = Number.POSITIVE_INFINITY;
    this.#othersTo = 0;
  }

  onMessage(message: DeliveredMessage): void {
    if (message.deliveryCount === 1) {
      this.#othersFrom = this.#lastOffset + 1;
      this.#othersTo = this.#lastOffset = offsetOf(message);
    }
  }

  /** Call with the newest of the messages that were handed back. */
  onHandedBack(message: DeliveredMessage): void {
    this.#othersFrom = offsetOf(message);
    this.#othersTo = this.#othersFrom + 1;
  }

  /** `sample` is any message of the partition. Never rejects. */
  async exist(stream: ConsumerStream, sample: DeliveredMessage, signal: AbortSignal): Promise<boolean> {
    const isAnyIdle = await this.isAnyIdle(stream, signal);
    // The broker also skips expired and canceled messages, so a gap counts only for the replicas that are connected.
    return isAnyIdle !== undefined && (isAnyIdle || this.#isAnyFinished(stream, sample, signal));
  }

  /** Whether another replica holds no message. Resolves with `undefined` if the broker does not tell. */
  async isAnyIdle(stream: ConsumerStream, signal: AbortSignal): Promise<boolean | undefined> {
    const { options, messages } = this.#session;
    const diagnosis = await options.admin?.diagnose(options.topicName, signal);
    if (!diagnosis) {
      return undefined;
    }
    this.connected = Math.max(0, diagnosis.consumers - (stream.pause === "paused" ? 0 : 1));
    const held = messages?.ledger.currentDeliveries().filter(({ isLost }) => !isLost).length ?? 0;
    return Math.max(0, diagnosis.open - held) < this.connected;
  }

  /** An extension by 0 ms changes nothing, and fails for a message that has been acknowledged. Never rejects. */
  async isFinished({ owner }: ConsumerStream, msgId: DeliveredMessage["msgId"], signal: AbortSignal): Promise<boolean> {
    return (await this.#session.driver.extend(owner, { msgId }, 0, { signal }).catch(() => undefined)) === "gone";
  }

  async #isAnyFinished(stream: ConsumerStream, { msgId }: DeliveredMessage, signal: AbortSignal): Promise<boolean> {
    const length = Math.min(this.connected, maxProbes, Math.max(0, this.#othersTo - this.#othersFrom));
    const ids = Array.from({ length }, (_, i) => msgId && { ...msgId, topicOffset: BigInt(this.#othersTo - 1 - i) });
    return (await Promise.all(ids.map((id) => this.isFinished(stream, id, signal)))).includes(true);
  }
}
