import type { RunOptions, SubscribeOptions } from "@danube-messaging/client";
import type { MessageHandler } from "@nestjs/microservices";
import { rejectTopicOption } from "./common.ts";

/**
 * Consumer options for a NestJS handler. They are passed to the Danube client's `subscribe()` and `run()` methods.
 *
 * To configure all handlers, use the server's `consumer` option. To configure one handler, use
 * `@EventPattern("orders", { danube: options })`.
 *
 * An explicit `undefined` also replaces a default. For example, `create: undefined` creates no topic.
 *
 * After `handlerTimeoutMs`, the retry and the next message wait for the handler's promise to settle, for at most
 * `handlerTimeoutMs` or 5 seconds, whichever is less. An observable is unsubscribed, and they wait for all of that
 * time. This includes every handler behind an interceptor.
 *
 * A request's deadline applies even if the handler does not reply. After the deadline, a handler behind an interceptor keeps
 * running, but no longer counts towards `concurrency`, and its failure causes no retry or dead letter.
 */
export type DanubeHandlerOptions = Partial<Omit<SubscribeOptions<unknown>, "topic" | "create" | "replies">> &
  Pick<RunOptions, "concurrency" | "order" | "retries" | "blockingRetries" | "handlerTimeoutMs"> & {
    /**
     * The settings used to create a missing topic. Without `dispatch` or `intent`, the topic has the dispatch that the
     * server's `consumer` option specifies, or else is reliable.
     */
    create?: Partial<NonNullable<SubscribeOptions["create"]>> | undefined;
    /** Whether the handler replies to requests. Default: `true` for a `@MessagePattern`, `false` for an `@EventPattern`. */
    replies?: boolean | undefined;
  };

/** Merges the options of a pattern's handlers, which share one subscription. Throws a `TypeError` on a conflict. */
export function mergeHandlerOptions(route: string, first: MessageHandler): DanubeHandlerOptions {
  const merged: Record<string, unknown> = {};
  for (let handler: MessageHandler | undefined = first; handler; handler = handler.next as MessageHandler | undefined) {
    const options = handler.extras?.["danube"] ?? {};
    for (const [name, value] of Object.entries(options)) {
      if (name in merged && !isDeepEqual(merged[name], value)) {
        throw new TypeError(
          `conflicting values for "${name}": the handlers for pattern ${route} share one subscription`,
        );
      }
    }
    // This also copies the symbol by which `subscribe` finds the entry of a definition.
    Object.assign(merged, options);
  }
  rejectTopicOption(`the options of the handler for pattern ${route}`, merged);
  return merged;
}

/**
 * Rejects the options that `run` would reject. By then, the replica would have joined the subscription, and would hold
 * up the messages of the others.
 */
export function checkRunOptions(route: string, options: DanubeHandlerOptions): void {
  const { concurrency, order, retries, blockingRetries, handlerTimeoutMs } = options;
  const isAtLeast = (min: number, value: unknown) => Number.isSafeInteger(value) && (value as number) >= min;

  function check(name: keyof DanubeHandlerOptions, isValid: boolean, expected: string): void {
    const value = options[name];
    if (value !== undefined && !isValid) {
      const received = typeof value === "string" ? `"${value}"` : String(value);
      throw new TypeError(`"${name}" for pattern ${route} must be ${expected}; received ${received}`);
    }
  }

  check("concurrency", isAtLeast(1, concurrency), "an integer of at least 1");
  check("order", order === "key" || order === "partition" || order === "none", '"key", "partition" or "none"');
  check("retries", typeof retries === "function" || isAtLeast(0, retries), "a function or an integer of at least 0");
  check("blockingRetries", typeof blockingRetries === "boolean", "a boolean");
  check("handlerTimeoutMs", isAtLeast(1, handlerTimeoutMs), "an integer of at least 1");
}

/** Completes a `create` option that states no dispatch. `server` is the option in the server's `consumer`. */
export function withDispatch(
  create: DanubeHandlerOptions["create"],
  server: DanubeHandlerOptions["create"],
): SubscribeOptions["create"] {
  // `subscribe` rejects a value that is not an object.
  if (!create || typeof create !== "object" || create.intent !== undefined) {
    return create as SubscribeOptions["create"];
  }
  const fallback = server?.intent === "realtime" ? "non-reliable" : "reliable";
  return { ...create, dispatch: create.dispatch ?? server?.dispatch ?? fallback };
}

function isDeepEqual(a: unknown, b: unknown): boolean {
  if (typeof a !== "object" || typeof b !== "object" || a === null || b === null || a === b) {
    return a === b;
  }
  const names = new Set([...Object.keys(a), ...Object.keys(b)]);
  return [...names].every((name) => isDeepEqual(a[name as keyof object], b[name as keyof object]));
}
