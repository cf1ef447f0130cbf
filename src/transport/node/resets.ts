import type { ClientHttp2Session, ClientHttp2Stream } from "node:http2";
import { now } from "../../lib/time.ts";
import { delay } from "../../lib/timers.ts";
import { createResets } from "../http2/resets.ts";

/** Number of unsent bytes above which a canceled stream is reset immediately, to free the buffered data. */
const mostUnsentBytes = 16_384;

interface ResetBudget {
  readonly id: number;
  reset(): void;
}

/**
 * Rate-limits the resets of canceled calls, because brokers close the connection if a client resets too many streams in
 * a burst. Pass each new stream to the returned function, which returns a callback that schedules the reset of that
 * stream.
 */
export function spaceResets(session: ClientHttp2Session): (stream: ClientHttp2Stream) => (reset: () => void) => void {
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
    stream.once("response", () => {
      resets.onAnswer({ id: stream.id as number });
      resets.next();
    });
    stream.once("close", () => ended++);
    return (reset) => {
      // Streams start in order, up to the peer's concurrency limit. A canceled stream that is still queued must not
      // start.
      // Bun before 1.4 has no remoteSettings until the peer has sent them.
      const left = place <= ended + (session.remoteSettings?.maxConcurrentStreams ?? Number.POSITIVE_INFINITY);
      if (!left || stream.closed || stream.writableLength > mostUnsentBytes) {
        reset();
        return;
      }
      const givenUp: ResetBudget = { id: stream.id as number, reset };
      stream.once("close", () => resets.delete(givenUp));
      resets.add(givenUp);
    };
  };
}
