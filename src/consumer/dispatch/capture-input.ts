import type { Input } from "../../producer/hooks.ts";
import type { Delivery } from "../delivery.ts";
import { currentCallers, isActive } from "./caller-context.ts";

/**
 * Implements `CaptureInput`. The async context finds the consumer of another client, as in NestJS. The client's own
 * subscriptions cover the sends that a timer makes for them.
 */
export function captureInput(topic: string, open: Iterable<{ unhandled(): Delivery[] }>): Input {
  const callers = currentCallers();
  const active = callers.filter(isActive);
  return {
    isHandler: active.length > 0,
    timeouts: active.flatMap(({ timeout }) => timeout ?? []),
    isBackedUp() {
      const handled = callers.flatMap(({ messages }) => messages.map(({ delivery }) => delivery));
      const deliveries = [...handled, ...[...open].flatMap((subscription) => subscription.unhandled())];
      return deliveries.some(({ source }) => source.topic !== topic && source.isBackedUp());
    },
  };
}
