import { create } from "@bufbuild/protobuf";
import {
  SubscriptionBackoffStrategy as Backoff,
  SubscriptionPoisonPolicy as Poison,
  type SubscriptionFailurePolicy,
  SubscriptionFailurePolicySchema,
} from "../../../gen/danube_admin/danube_admin_pb.ts";
import type { RedeliverySettings } from "./redelivery.ts";
import type { LogEntry } from "./stored-message.ts";

/** A subscription's failure policy and the redelivery behavior derived from it. */
export interface ResolvedPolicy {
  readonly policy: SubscriptionFailurePolicy;
  readonly redelivery: RedeliverySettings;
}

/**
 * Returns the default failure policy, which applies to a subscription that has no explicit policy when its first
 * consumer joins.
 */
export function defaultPolicy(redelivery: RedeliverySettings): ResolvedPolicy {
  const { ackTimeoutMs, maxDeliveries, delayMs } = redelivery;
  const policy = create(SubscriptionFailurePolicySchema, {
    maxRedeliveryCount: maxDeliveries - 1,
    ackTimeoutMs: BigInt(ackTimeoutMs),
    baseRedeliveryDelayMs: BigInt(Math.round(delayMs(1, 0))),
    maxRedeliveryDelayMs: 60_000n,
    backoffStrategy: Backoff.Exponential,
    poisonPolicy: Poison.Block,
  });
  return { policy, redelivery };
}

/**
 * Derives the redelivery behavior from an explicit policy. Settings that the policy does not cover come from
 * `defaults`.
 */
export function resolvePolicy(
  policy: SubscriptionFailurePolicy,
  defaults: RedeliverySettings,
  publishDeadLetter: (topic: string, entry: LogEntry, deliveries: number, reason: string | undefined) => boolean,
): ResolvedPolicy {
  const { maxRedeliveryCount, backoffStrategy, poisonPolicy, deadLetterTopic = "" } = policy;
  const redelivery: RedeliverySettings = {
    ...defaults,
    ackTimeoutMs: Number(policy.ackTimeoutMs),
    maxDeliveries: maxRedeliveryCount + 1,
    // Only the default limit is a bug. An administrator who has chosen another one expects it to block.
    blocksWhenExhausted: maxRedeliveryCount + 1 !== defaults.maxDeliveries,
    delayMs(deliveries, requestedMs) {
      const factor = backoffStrategy === Backoff.Exponential ? 2 ** (deliveries - 1) : 1;
      const delayMs = Math.max(requestedMs, Number(policy.baseRedeliveryDelayMs) * factor);
      return Math.min(Number(policy.maxRedeliveryDelayMs), delayMs);
    },
    ...(poisonPolicy !== Poison.Block && {
      applyPoisonPolicy: (entry, deliveries, reason) =>
        poisonPolicy === Poison.Drop || publishDeadLetter(deadLetterTopic, entry, deliveries, reason),
    }),
  };
  return { policy, redelivery };
}
