import type { FailurePolicy } from "../../../admin/admin.ts";

/** A policy that delays a redelivery for longer would cost more time than a free replica saves. */
const maxNackDelayMs = 1_000;

/** Whether the broker promptly redelivers a first delivery after a Nack. */
export function allowsHandBack(policy: FailurePolicy): boolean {
  return policy.maxRedeliveryCount >= 1 && nackDelayMs(policy) <= maxNackDelayMs;
}

/** How long the broker holds a first delivery after a Nack. */
export function nackDelayMs({ baseRedeliveryDelayMs, maxRedeliveryDelayMs }: FailurePolicy): number {
  return Math.min(baseRedeliveryDelayMs, maxRedeliveryDelayMs);
}
