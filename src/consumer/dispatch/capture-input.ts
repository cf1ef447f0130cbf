import type { Delivery } from "../delivery.ts";
import { currentCallers } from "./caller-context.ts";

/**
 * Implements `CaptureInput`. The async context finds the consumer of another client, as in NestJS. The client's own
 * subscriptions cover the sends that a timer makes for them.
 */
export function captureInput(topic: string, open: Iterable<{ unhandled(): Delivery[] }>): () => boolean {
  const callers = currentCallers();
  return () => {
    const handled = callers.flatMap(({ messages }) => messages.map(({ delivery }) => delivery));
    const deliveries = [...handled, ...[...open].flatMap((subscription) => subscription.unhandled())];
    return deliveries.some(({ source }) => source.topic !== topic && source.isBackedUp());
  };
}
