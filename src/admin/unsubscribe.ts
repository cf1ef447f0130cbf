import { TopicAdmin } from "../../gen/danube_admin/danube_admin_pb.ts";
import { DanubeError } from "../errors.ts";
import { unlessAborted } from "../lib/abort.ts";
import { detailsOf, withDetails } from "../lib/error-details.ts";
import { timeLimit } from "../lib/timeout.ts";
import { forgetSubscription } from "../protocol/subscription-epochs.ts";
import type { TopicSummary } from "./admin.ts";
import { adminAddressOf } from "./admin-address.ts";
import { listRegisteredBrokers } from "./brokers.ts";
import { type AdminCalls, withSignal } from "./calls.ts";
import { hasErrorCode } from "./errors.ts";
import { listSubscriptionNames } from "./find-topics.ts";

/** The time limit of `tryUnsubscribeAll`. A hung owner or a blocked topic never responds to Unsubscribe. */
const baseLimitMs = 3_000;
const limitPerPartitionMs = 100;
/** Brokers close a connection on which more than 20 waiting calls are canceled. */
const maxConcurrency = 8;

/**
 * Deletes a subscription from one topic or partition. Only the topic's owner can do this, and other brokers respond
 * with an "active consumers" error. After that error, the call is retried on every broker.
 */
export async function unsubscribeFrom(calls: AdminCalls, topic: string, subscription: string): Promise<void> {
  const sendUnsubscribe = (url?: string) =>
    calls.call(TopicAdmin.method.unsubscribe, { topic, subscription }, `${subscription} on ${topic}`, url);
  try {
    await sendUnsubscribe();
  } catch (error) {
    if (!hasErrorCode(error, "EXCLUSIVE_CONSUMER")) {
      throw error;
    }
    const brokers = await listRegisteredBrokers(calls).catch((reason) => {
      throw hasErrorCode(reason, "PERMISSION_DENIED") ? withOwnerHint(error) : reason;
    });
    const candidates = brokers.length > 1 ? brokers : [];
    // Only the owner can succeed, so there is no need to wait for a broker that is down.
    await Promise.any(
      candidates.map(async (broker) => sendUnsubscribe(await calls.resolveUrl(adminAddressOf(broker)))),
    ).catch(({ errors }: AggregateError) => {
      throw errors.find((reason) => !hasErrorCode(reason, "EXCLUSIVE_CONSUMER")) ?? error;
    });
  }
  forgetSubscription(topic, subscription);
}

/** Adds the partitions that have already lost the subscription to the error of a later one. */
export function withDeletedPartitions(error: unknown, deleted: readonly string[]): unknown {
  if (error instanceof DanubeError && deleted.length > 0) {
    const { code, message, cause, retryable } = error;
    const effect = `the subscription was already deleted from ${deleted.join(", ")}`;
    return withDetails(new DanubeError(code, `${message}; ${effect}`, { cause, retryable }), detailsOf(error));
  }
  return error;
}

function withOwnerHint({ code, message, cause, retryable }: DanubeError): DanubeError {
  const hint = "another broker may own the topic, but finding it requires the ManageBroker permission";
  return new DanubeError(code, `${message}; ${hint}`, { cause, retryable });
}

/**
 * Deletes as many subscriptions of `parts` as the brokers allow within a time limit. Never rejects. Returns the names
 * of the subscriptions that were deleted from at least one partition.
 */
export async function tryUnsubscribeAll(adminCalls: AdminCalls, parts: readonly TopicSummary[]): Promise<string[]> {
  const limit = timeLimit(baseLimitMs + limitPerPartitionMs * parts.length);
  // Cancel late calls, which could otherwise delete a subscription of the next topic with this name.
  const calls = withSignal(adminCalls, limit.signal);
  const found: { topic: string; subscription: string }[] = [];
  const removed = new Set<string>();
  await tryEach(parts, limit.signal, async ({ topic }) => {
    for (const subscription of await listSubscriptionNames(calls, [{ topic }])) {
      found.push({ topic, subscription });
    }
  });
  await tryEach(found, limit.signal, async ({ topic, subscription }) => {
    await unsubscribeFrom(calls, topic, subscription);
    removed.add(subscription);
  });
  limit.end();
  return [...removed].sort();
}

/** Runs `action` on a few items at a time until `signal` aborts, and ignores failures. */
async function tryEach<T>(items: readonly T[], signal: AbortSignal, action: (item: T) => Promise<void>): Promise<void> {
  const remaining = items.values();
  async function work(): Promise<void> {
    for (const item of remaining) {
      if (signal.aborted) {
        return;
      }
      await unlessAborted(action(item), signal).catch(() => {});
    }
  }
  await Promise.all(Array.from({ length: maxConcurrency }, work));
}
