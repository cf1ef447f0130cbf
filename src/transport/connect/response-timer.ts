import { now } from "../../lib/time.ts";
import { expireAfter } from "../../lib/timeout.ts";

/**
 * Times the responses of a transport that cannot observe its connection. A response may be queued behind the messages
 * of subscriptions. A call therefore keeps waiting while those arrive, unless a later call has been answered.
 */
export interface ResponseTimers {
  /** Runs `expire` when the call times out. The returned function stops the timer. */
  start(timeoutMs: number, expire: () => void): (hasResponded: boolean) => void;
  /** Records a message on a stream. */
  onMessage(): void;
}

export function createResponseTimers(): ResponseTimers {
  let lastStartedId = 0;
  let lastRespondedId = 0;
  let lastMessageAt = Number.NEGATIVE_INFINITY;

  return {
    start(timeoutMs, expire) {
      const callId = ++lastStartedId;
      let stop = expireAfter(check, timeoutMs);

      function check(): void {
        const remainingMs = lastMessageAt + timeoutMs - now();
        if (lastRespondedId < callId && remainingMs > 0) {
          stop = expireAfter(check, remainingMs);
        } else {
          expire();
        }
      }

      return (hasResponded) => {
        stop();
        if (hasResponded) {
          lastRespondedId = Math.max(lastRespondedId, callId);
        }
      };
    },
    onMessage() {
      lastMessageAt = now();
    },
  };
}
