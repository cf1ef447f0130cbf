import { now } from "../../lib/time.ts";
import { sleep } from "../../lib/timers.ts";
import type { DeliveredMessage } from "../../wire/delivered-message.ts";
import { type ConsumerStream, type ConsumerStreamListener, streamEndDelayMs } from "./consumer-stream.ts";
import type { SessionView } from "./interfaces.ts";

/** A replaced stream that neither ends nor delivers a message for this long is considered dead. */
const maxSilenceMs = 1_000;

/**
 * Replaces a stream whose messages the next one does not repeat. Canceling it would lose those in flight, so it is read
 * until the broker ends it. Meanwhile, the messages of the new stream are buffered to preserve the order.
 */
export async function handOver(
  session: SessionView & Required<ConsumerStreamListener>,
  previous: ConsumerStream,
  open: (listener: ConsumerStreamListener) => Promise<ConsumerStream>,
  signal: AbortSignal,
): Promise<ConsumerStream> {
  const buffered: [message: DeliveredMessage, bytes: number][] = [];
  let isDraining = true;
  const next = await open({
    onMessage: (message, bytes) => (isDraining ? buffered.push([message, bytes]) : session.onMessage(message, bytes)),
    onEnd: (stream, end) => session.onEnd(stream, end),
  });
  const openedAt = now();
  const silentMs = () => now() - Math.max(openedAt, session.messages?.ledger.receivedAt ?? openedAt);
  while (!previous.result && !signal.aborted && silentMs() < maxSilenceMs) {
    await sleep(streamEndDelayMs, signal);
  }
  previous.end({ kind: "resubscribe" });
  if (signal.aborted) {
    next.end({ kind: "ended" });
    return next;
  }
  if (previous.result?.kind !== "ended" && buffered.length === 0) {
    // The broker may be blocked in a write to the previous stream. When that write fails, it deactivates the consumer
    // until another stream opens.
    next.end({ kind: "resubscribe" });
  }
  isDraining = false;
  session.onOpen(next);
  for (const [message, bytes] of buffered.splice(0)) {
    // A handler may close the subscription.
    if (!signal.aborted) {
      session.onMessage(message, bytes);
    }
  }
  return next;
}
