/**
 * The cases in which the simulation and the soak test excuse a broken guarantee, each with the place where the manual
 * says so. An exception is either a broker bug or a documented limit, and applies only with evidence of its cause.
 */
export const exceptions = {
  "killed-broker-loses-log": "known-issues.md#message-loss",
  "cursor-is-stored-late": "known-issues.md#failover",
  "a subscription that loads late after a move skips messages": "known-issues.md#moves",
  "key-shared-keeps-departed-consumers": "known-issues.md#key-shared-subscriptions",
  "sixth-delivery-stops-subscription": "known-issues.md#stalled-subscriptions",
  "restart-hides-moved-log": "known-issues.md#moves",
  "non-reliable topics deliver only to connected consumers": "reliability.md#delivery-guarantees",
  "non-reliable topics drop what a slow link cannot carry": "reliability.md#delivery-guarantees",
  "both replicas handle a window of messages during a takeover": "consuming.md#scaling-out",
  "a replica that stops or is replaced drops its non-reliable messages": "known-issues.md#non-reliable-topics",
  "deduplication state is not shared between processes": "consuming.md#duplicates-and-idempotency",
  "a restart while replicas are closed looks like a seek": "reliability.md#deduplication",
  "an at-most-once send fails on a dropped connection": "reliability.md#reconnection-and-backoff",
  "expired messages are skipped": "tasks.md#time-to-live",
  "the process died while creating the topic": "known-issues.md#topics-and-producers",
  "expired messages are reported": "errors.md#warnings",
  "failed messages are reported": "errors.md#warnings",
  "slow work fills the window": "reliability.md#stall-detection",
  "new partitions may lack subscriptions": "administration.md#add-partitions",
} as const;

export type ExceptionName = keyof typeof exceptions;

export function isException<Name extends string>(name: Name): name is Name & ExceptionName {
  return Object.hasOwn(exceptions, name);
}
