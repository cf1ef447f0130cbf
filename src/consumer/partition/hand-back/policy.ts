import type { FailurePolicy } from "../../../admin/admin.ts";

/** A policy that delays a redelivery for longer would cost more time than a free replica saves. */
const maxNackDelayMs = 1_000;

/** Whether the broker promptly redelivers a first delivery after a Nack. */
export function allowsHandBack(policy: FailurePolicy): boolean {
  return policy.maxRedeliveryCount >= 1 && nackDelayMs(policy, 1) <= maxNackDelayMs;
}

/** Whether a second delivery can be handed back too, and then still has a redelivery left. */
export function allowsSecondHandBack(policy: FailurePolicy): boolean {
  return policy.maxRedeliveryCount >= 3 && allowsHandBack(policy);
}

/** How long the broker holds a message after a Nack. */
export function nackDelayMs(policy: FailurePolicy, deliveryCount: number): number {
  const factor = policy.backoffStrategy === "exponential" ? 2 ** (deliveryCount - 1) : 1;
  return Math.min(factor * policy.baseRedeliveryDelayMs, policy.maxRedeliveryDelayMs);
}
