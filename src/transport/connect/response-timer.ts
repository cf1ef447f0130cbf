import { now } from "../../lib/time.ts";
import { expireAfter } from "../../lib/timeout.ts";

/**
 * Times the responses of a transport that cannot observe its connection. A response may be queued behind the messages
 * of subscriptions. A call therefore keeps waiting while those arrive, unless a later call has been answered.
 */
export interface ResponseTimers {
  /** Runs `expire` when the call times out. The returned function stops the timer. */
  start(timeoutMs: number, expire: () => void): (isAnswered: boolean) => void;
  /** Records a message on a stream. */
  onMessage(): void;
}

export function createResponseTimers(): ResponseTimers {
  let started = 0;
  let lastAnswered = 0;
  let messageAt = Number.NEGATIVE_INFINITY;

  return {
    start(timeoutMs, expire) {
      const number = ++started;
      let stop = expireAfter(check, timeoutMs);

      function check(): void {
        const leftMs = messageAt + timeoutMs - now();
        if (lastAnswered < number && leftMs > 0) {
          stop = expireAfter(check, leftMs);
        } else {
          expire();
        }
      }

      return (isAnswered) => {
        stop();
        if (isAnswered) {
          lastAnswered = Math.max(lastAnswered, number);
        }
      };
    },
    onMessage() {
      messageAt = now();
    },
  };
}
