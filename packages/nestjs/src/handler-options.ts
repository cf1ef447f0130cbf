import type { RunOptions, SubscribeOptions } from "@danube-messaging/client";
import type { MessageHandler } from "@nestjs/microservices";
import { rejectTopicOption } from "./common.ts";

/**
 * Consumer options for a NestJS handler. They are passed to the Danube client's `subscribe()` and `run()` methods.
 *
 * To configure all handlers, use the server's `consumer` option. To configure one handler, use
 * `@EventPattern("orders", { danube: options })`.
 */
export type DanubeHandlerOptions = Partial<Omit<SubscribeOptions<unknown>, "topic">> &
  Pick<RunOptions, "concurrency" | "order" | "retries" | "handlerTimeoutMs">;

/** Merges the options of a pattern's handlers, which share one subscription. Throws a `TypeError` on a conflict. */
export function mergeHandlerOptions(route: string, first: MessageHandler): DanubeHandlerOptions {
  const merged: Record<string, unknown> = {};
  for (let handler: MessageHandler | undefined = first; handler; handler = handler.next as MessageHandler | undefined) {
    for (const [name, value] of Object.entries(handler.extras?.["danube"] ?? {})) {
      if (name in merged && !isDeepEqual(merged[name], value)) {
        throw new TypeError(
          `conflicting values for "${name}": the handlers for pattern ${route} share one subscription`,
        );
      }
      merged[name] = value;
    }
  }
  rejectTopicOption(`the options of the handler for pattern ${route}`, merged);
  return merged;
}

function isDeepEqual(a: unknown, b: unknown): boolean {
  if (typeof a !== "object" || typeof b !== "object" || a === null || b === null || a === b) {
    return a === b;
  }
  const names = new Set([...Object.keys(a), ...Object.keys(b)]);
  return [...names].every((name) => isDeepEqual(a[name as keyof object], b[name as keyof object]));
}
