import type { RunOptions, SubscribeOptions } from "@danube-messaging/client";
import type { MessageHandler } from "@nestjs/microservices";

/** How a pattern is read: the options of `subscribe` and `run`. For one handler: `@EventPattern("orders", { danube: options })`. */
export type DanubeHandlerOptions = Partial<Omit<SubscribeOptions<unknown>, "topic">> &
  Pick<RunOptions, "concurrency" | "order" | "retries" | "handlerTimeoutMs">;

/** The options of all handlers of a pattern, which share one subscription. Throws a `TypeError` if they contradict each other. */
export function optionsOf(route: string, first: MessageHandler): DanubeHandlerOptions {
  const merged: Record<string, unknown> = {};
  for (let handler: MessageHandler | undefined = first; handler; handler = handler.next as MessageHandler | undefined) {
    for (const [name, value] of Object.entries(handler.extras?.["danube"] ?? {})) {
      if (name in merged && !isSame(merged[name], value)) {
        throw new TypeError(
          `the handlers of the pattern ${route} share a subscription, but have different values for "${name}"`,
        );
      }
      merged[name] = value;
    }
  }
  return merged;
}

function isSame(a: unknown, b: unknown): boolean {
  if (typeof a !== "object" || typeof b !== "object" || a === null || b === null || a === b) {
    return a === b;
  }
  const names = new Set([...Object.keys(a), ...Object.keys(b)]);
  return [...names].every((name) => isSame(a[name as keyof object], b[name as keyof object]));
}
