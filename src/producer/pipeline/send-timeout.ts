import { tokenTimeoutError } from "../../cluster/auth/token-failure.ts";
import { DanubeError } from "../../errors.ts";
import type { Order } from "../options.ts";
import type { QueueEntry } from "./queue-entry.ts";

/** How to keep the queue short, for each ordering mode. */
const backlogFixes: Readonly<Record<Order, string>> = {
  partition: 'the default ordering allows only one message per round trip; set "order" to "key" or "none"',
  key: 'with "order" set to "key", each key allows only one message per round trip; use more keys or raise "maxInFlight"',
  none: '"order" is already "none"; raise "maxInFlight" or add partitions',
};

/** @param isPaced Whether the application already awaits `ready()`. */
export function backlogAdvice(order: Order, isPaced: boolean): string {
  return `${backlogFixes[order]}${isPaced ? "" : ", or await ready() before send()"}`;
}

/** The timeouts that a backlog caused. A sender may report one as its trouble, but it does not indicate an outage. */
const backlogTimeouts = /* @__PURE__ */ new WeakSet<DanubeError>();

/**
 * Creates the error for a message whose deadline has passed, and records the timeout in the partition's timeline.
 *
 * @param advice The fix to suggest if a backlog caused the timeout.
 */
export function handleTimeout(entry: QueueEntry, topic: string, advice: string): DanubeError {
  const { sender, timeline, failure, outcome, limitMs } = entry;
  const problem = `message to ${topic} was not acknowledged within ${limitMs} ms`;
  const senderError = sender.currentError();
  const directCause = senderError && !backlogTimeouts.has(senderError) ? senderError : failure;
  if (directCause) {
    timeline.onFailure(directCause);
  }
  const tokenFailure = sender.tokenFailure();
  if (tokenFailure) {
    return tokenTimeoutError(problem, tokenFailure, outcome);
  }

  const isWaiting = !failure && (outcome === "not-sent" || timeline.isCongested(entry));
  const backlogMs = Math.min(limitMs, (isWaiting ? undefined : entry.backlogMs) ?? timeline.backlogMsOf(entry));
  if (backlogMs <= limitMs / 2) {
    const cause = timeline.failureDuring(entry);
    const noResponseMessage =
      outcome === "unknown" ? "no response from the broker" : "no response from the broker to earlier messages";
    return new DanubeError("TIMEOUT", `${problem}: ${cause?.message ?? noResponseMessage}`, { cause, outcome });
  }

  const cause = directCause ?? timeline.currentFailure();
  const waitMessage = `it was queued behind earlier messages for ${backlogMs} ms`;
  const message = `${problem}: ${waitMessage}${cause ? `, and then: ${cause.message}` : ""}; ${advice}`;
  const error = new DanubeError("TIMEOUT", message, { cause, outcome });
  if (!directCause) {
    backlogTimeouts.add(error);
    timeline.onBacklogTimeout();
  }
  return error;
}
