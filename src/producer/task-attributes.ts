import { checkInteger, checkNonEmptyString, describe } from "../lib/check.ts";
import { argumentError } from "../lib/error-details.ts";
import { attribute } from "../wire/attributes.ts";
import type { SendOptions } from "./options.ts";

/** Returns the task ID to send. Numeric IDs get a prefix, because brokers interpret them as offsets when canceling. */
export function taskId(task: unknown): string {
  checkNonEmptyString("task", task);
  return /^\s*\+?\d+\s*$/.test(task) ? `task:${task}` : task;
}

/**
 * Returns the attributes of a message, including those that carry `ttlMs`, `task` and `parent`.
 *
 * @param defaultTtlMs Applies if neither `ttlMs` nor the attributes give the message a deadline.
 */
export function withTaskAttributes(
  userAttributes: SendOptions["attributes"],
  options: SendOptions,
  defaultTtlMs?: number,
): SendOptions["attributes"] {
  const {
    ttlMs = userAttributes?.[attribute.deadline] === undefined ? defaultTtlMs : undefined,
    task,
    parent,
  } = options;
  if (ttlMs === undefined && task === undefined && parent === undefined) {
    return userAttributes;
  }
  const attributes = { ...userAttributes };
  if (ttlMs !== undefined) {
    checkInteger("ttlMs", ttlMs, 1, Number.MAX_SAFE_INTEGER);
    attributes[attribute.deadline] = String(Date.now() + ttlMs);
  }
  if (parent !== undefined) {
    if (typeof parent?.id !== "string" || !parent.attributes) {
      throw argumentError(`"parent" must be a message from a subscription; received ${describe(parent)}`);
    }
    attributes[attribute.parent] = taskId(parent.id);
    attributes[attribute.root] = parent.attributes[attribute.root] ?? taskId(parent.id);
  }
  if (task !== undefined) {
    attributes[attribute.root] = taskId(task);
  }
  return attributes;
}
