/**
 * The cases in which the simulation and the soak test excuse a broken guarantee, each with the place where the manual
 * says so. An exception is either a broker bug or a documented limit, and applies only with evidence of its cause.
 */
export const exceptions = {
  "killed-broker-loses-log": "known-issues.md#message-loss",
  "cursor-is-stored-late": "known-issues.md#failover",
  "lag-is-lost": "known-issues.md#the-backlog-limit",
  "lag-stops-subscription": "known-issues.md#the-backlog-limit",
  "resumed-subscription-stops": "known-issues.md#danube-017-and-earlier",
  "key-shared-loses-messages": "known-issues.md#key-shared-subscriptions",
  "key-shared-keeps-departed-consumers": "known-issues.md#key-shared-subscriptions",
  "subscribe-counts-as-connected": "known-issues.md#key-shared-subscriptions",
  "sixth-delivery-stops-subscription": "known-issues.md#stalled-subscriptions",
  "redelivery-waits-for-publish": "known-issues.md#stalled-subscriptions",
  "unread-stream-blocks-topic": "known-issues.md#danube-016-and-earlier",
  "stopped-broker-skips-messages": "contributing/broker-faults.md#rare-races",
  "takeover-starts-with-a-newer-message": "reliability.md#consumers",
  "repair deletes the backlog of a stalled subscription": "recovery.md#automatic-repair",
  "non-reliable topics deliver only to connected consumers": "reliability.md#delivery-guarantees",
  "non-reliable topics drop what a slow link cannot carry": "reliability.md#delivery-guarantees",
  "a new partition has no subscriptions at first, before 0.17": "known-issues.md#danube-016-and-earlier",
  "slow handlers need an exclusive subscription, before 0.17": "known-issues.md#danube-016-and-earlier",
  "both replicas handle a window of messages during a takeover": "consuming.md#scaling-out",
  "a replica that stops or is replaced drops its non-reliable messages": "known-issues.md#non-reliable-topics",
  "the newest message is acknowledged last": "consuming.md#graceful-shutdown",
  "a lag of about 256 messages looks like a loss, before 0.17": "errors.md#warnings",
  "deduplication state is not shared between processes": "consuming.md#duplicates-and-idempotency",
  "a restart while replicas are closed looks like a seek": "reliability.md#deduplication",
  "key-shared subscriptions warn of broker bugs": "known-issues.md#key-shared-subscriptions",
  "an at-most-once send fails on a dropped connection": "reliability.md#reconnection-and-backoff",
  "expired messages are skipped": "tasks.md#time-to-live",
  "the process died while creating the topic": "known-issues.md#topics-without-an-owner",
  "the process died between the topic and its exclusive subscription": "publishing.md#publish-before-consumers-start",
  "a proxy spreads lookups over two owners": "known-issues.md#two-owners",
  "an outage sends clients to different owners": "known-issues.md#two-owners",
  "a producer is being created when an unload ends": "known-issues.md#similar-names",
  "expired messages are reported": "errors.md#warnings",
  "failed messages are reported": "errors.md#warnings",
  "slow work fills the window": "reliability.md#stall-detection",
  "new partitions may lack subscriptions": "administration.md#add-partitions",
} as const;

export type ExceptionName = keyof typeof exceptions;

export function isException<Name extends string>(name: Name): name is Name & ExceptionName {
  return Object.hasOwn(exceptions, name);
}
