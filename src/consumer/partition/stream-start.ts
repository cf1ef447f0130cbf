import { now } from "../../lib/time.ts";
import { expireAfter } from "../../lib/timeout.ts";
import type { DeliveredMessage } from "../../wire/delivered-message.ts";
import { offsetOf } from "../delivery.ts";
import type { ConsumerStream, ConsumerStreamListener } from "./consumer-stream.ts";

/** The broker schedules the redeliveries before it responds, so they follow the first message without a round trip. */
const redeliveryLagMs = 20;

/**
 * Keeps the order at the start of a stream, for a consumer that receives all messages.
 *
 * A broker attaches a stream first, and then schedules the redelivery of the unacknowledged messages. If it processes an
 * Ack or a publish in between, new messages overtake them. The messages with which a stream starts are therefore held
 * for a moment. If an older message follows, the held ones are dropped, because the broker repeats them too.
 */
export function awaitRedeliveries(listener: ConsumerStreamListener): ConsumerStreamListener {
  let stream: ConsumerStream | undefined;
  /** Until when a first message may have overtaken others. */
  let startEndsAt: number | undefined;
  let held: [message: DeliveredMessage, bytes: number][] = [];
  let stopWaiting: (() => void) | undefined;

  function takeHeld(): typeof held {
    const messages = held;
    held = [];
    stopWaiting?.();
    return messages;
  }

  function passOn(): void {
    for (const [message, bytes] of takeHeld()) {
      // A handler may close the subscription.
      if (!stream?.result) {
        listener.onMessage?.(message, bytes);
      }
    }
  }

  return {
    onOpen(opened) {
      stream = opened;
      startEndsAt = now() + redeliveryLagMs;
      listener.onOpen?.(opened);
    },
    onMessage(message, bytes) {
      const first = held[0]?.[0];
      // Non-reliable messages all have the offset 0.
      const isHeld = first
        ? offsetOf(message) >= offsetOf(first)
        : startEndsAt !== undefined && now() <= startEndsAt && offsetOf(message) > 0;
      startEndsAt = undefined;
      if (isHeld) {
        held.push([message, bytes]);
        stopWaiting ??= expireAfter(passOn, redeliveryLagMs);
        return;
      }
      if (first) {
        stream?.call?.release(takeHeld().reduce((sum, [, size]) => sum + size, 0));
      }
      listener.onMessage?.(message, bytes);
    },
    onEnd(ended, end) {
      takeHeld();
      listener.onEnd?.(ended, end);
    },
  };
}
