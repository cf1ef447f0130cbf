import type { ClientHttp2Session, ClientHttp2Stream } from "node:http2";
import { delay } from "../../lib/sleep.ts";
import { now } from "../../lib/time.ts";
import { cancel } from "../http2/error-code.ts";
import { createResets } from "../http2/resets.ts";

/** What is given up with more than this still to be sent is reset at once: it would be kept for as long as it waits. */
const mostUnsentBytes = 16_384;

interface ResetBudget {
  readonly id: number;
  reset(): void;
}

/**
 * For calls that are given up over node:http2, which by itself resets them at once, as many as there are. Gets each stream that begins, and
 * gives what resets it when it may be.
 */
export function spaceResets(session: ClientHttp2Session): (stream: ClientHttp2Stream) => () => void {
  const resets = createResets<ResetBudget>({
    reset: (stream) => stream.reset(),
    ask: () => session.destroyed || session.settings({}),
    now,
    delay,
  });
  let begun = 0;
  let ended = 0;
  session.on("localSettings", resets.onSettingsAck);
  session.once("close", resets.clear);

  return (stream) => {
    const place = ++begun;
    const reset = () => void stream.close(cancel);
    stream.once("response", () => {
      resets.onAnswer({ id: stream.id as number });
      resets.next();
    });
    stream.once("close", () => ended++);
    return () => {
      // They leave in turn, as many as the peer takes at once. One that has not is not to leave any more.
      // Bun before 1.4 has no remoteSettings until the peer has sent them.
      const left = place <= ended + (session.remoteSettings?.maxConcurrentStreams ?? Number.POSITIVE_INFINITY);
      if (!left || stream.closed || stream.writableLength > mostUnsentBytes) {
        reset();
        return;
      }
      const givenUp: ResetBudget = { id: stream.id as number, reset };
      stream.once("close", () => resets.delete(givenUp));
      // An answer that comes before is to end it, and ends only where it is read.
      stream.removeAllListeners("data").resume();
      resets.add(givenUp);
    };
  };
}
