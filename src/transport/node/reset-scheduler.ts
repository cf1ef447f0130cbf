import type { ClientHttp2Session, ClientHttp2Stream } from "node:http2";
import { now } from "../../lib/time.ts";
import { delay } from "../../lib/timers.ts";
import { createMarkers } from "../http2/markers.ts";
import { createResetLimiter } from "../http2/reset-limiter.ts";

/** Number of unsent bytes above which a canceled stream is reset immediately, to free the buffered data. */
const maxUnsentBytes = 16_384;

interface PendingReset {
  readonly id: number;
  reset(): void;
}

/**
 * Rate-limits the resets of canceled calls, because brokers close the connection if a client resets too many streams in
 * a burst. Pass each new stream to the returned function, which returns a callback that schedules the reset of that
 * stream.
 */
export function createResetScheduler(
  session: ClientHttp2Session,
): (stream: ClientHttp2Stream) => (reset: () => void) => void {
  const markers = createMarkers({ write: () => session.destroyed || session.settings({}), now });
  const resets = createResetLimiter<PendingReset>({
    reset: (stream) => stream.reset(),
    mark: markers.mark,
    now,
    delay,
  });
  let createdCount = 0;
  let closedCount = 0;
  session.on("localSettings", markers.onAck);
  session.once("close", resets.clear);

  return (stream) => {
    const position = ++createdCount;
    stream.once("response", () => {
      resets.onResponse({ id: stream.id as number });
      resets.flush();
    });
    stream.once("close", () => closedCount++);
    return (reset) => {
      // Streams start in order, up to the peer's concurrency limit. A canceled stream that is still queued must not
      // start.
      const hasStarted =
        position <= closedCount + (session.remoteSettings.maxConcurrentStreams ?? Number.POSITIVE_INFINITY);
      if (!hasStarted || stream.closed || stream.writableLength > maxUnsentBytes) {
        reset();
        return;
      }
      const pendingReset: PendingReset = { id: stream.id as number, reset };
      stream.once("close", () => resets.delete(pendingReset));
      resets.add(pendingReset);
    };
  };
}
