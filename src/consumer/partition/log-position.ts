import { rangeBetween } from "../../provisioning/cursors/loss-reports.ts";
import type { DeliveredMessage } from "../../wire/delivered-message.ts";
import { offsetOf } from "../delivery.ts";

/** How far a consumer has read a partition, whose log may continue at an earlier offset after a failover. */
export class LogPosition {
  /** The highest offset received from the current log, or -1. */
  offset = -1;
  /** The publish time of the message at `offset`. */
  publishTime: number | undefined;
  /** Whether `offset` may belong to a log that has been replaced since. */
  isOutdated = false;
  /** The publish time of the first message, or the time of the first stream until there is a message. */
  firstPublishTime = 0;
  /** No message up to `offset` was published after this time, by its producer's clock or by the local one. */
  #maxPublishTime = Number.NEGATIVE_INFINITY;

  /**
   * The first message of the log that was read was not published after this time. A message that was in flight during a
   * failure is sent to the new log again, with its original time.
   */
  get oldLogTime(): number {
    return Math.max(this.firstPublishTime, rangeBetween(this.publishTime).from);
  }

  advance(message: DeliveredMessage): void {
    if (offsetOf(message) > this.offset || this.isInNewLog(message)) {
      this.firstPublishTime = this.offset < 0 ? message.publishTime : this.firstPublishTime;
      this.isOutdated = false;
      this.offset = offsetOf(message);
      this.publishTime = message.publishTime;
      this.#maxPublishTime = Math.max(this.#maxPublishTime, message.publishTime, Date.now());
    }
  }

  /** Whether the message reuses an offset. A redelivery does not, because it was published earlier. */
  isInNewLog(message: DeliveredMessage): boolean {
    return offsetOf(message) <= this.offset && message.publishTime > this.#maxPublishTime;
  }
}
