/** The attributes for long-running jobs and requests. Brokers and other clients use the same names. */
export const attribute = {
  /** Unix time in milliseconds. */
  deadline: "x-danube-deadline-ms",
  root: "x-danube-root-msg-id",
  parent: "x-danube-parent-msg-id",
  checkpoint: "x-danube-checkpoint-b64",
  correlation: "x-danube-correlation-id",
  replyTo: "x-danube-reply-to",
  /** Set on requests that accept an error reply. Other clients would mistake an error for a normal reply. */
  acceptsError: "x-danube-js-accepts-error",
  error: "x-danube-js-error",
  /** Set by a producer with `deduplicate`. */
  sentId: "x-deduplication-id",
  /** Carries `SendOptions.deduplicationId`. Other consumers treat it as an ordinary attribute. */
  givenId: "x-application-deduplication-id",
} as const;

/** The attributes added to a message when it is dead-lettered. Brokers write the same ones, except `schema`. */
export const deadLetterAttribute = {
  topic: "x-original-topic",
  subscription: "x-original-subscription",
  offset: "x-original-topic-offset",
  producerId: "x-original-producer-id",
  attempts: "x-delivery-attempt",
  reason: "x-failure-reason",
  /** The schema ID and version, as `7:2`. The admin API does not report those of a stored message. */
  schema: "x-original-schema",
  brokerAddress: "x-original-broker-addr",
  poisonPolicy: "x-poison-policy",
} as const;

/** Returns the attributes that a message had before it was dead-lettered. */
export function originalAttributes(attributes: Readonly<Record<string, string>>): Record<string, string> {
  const added: readonly string[] = Object.values(deadLetterAttribute);
  return Object.fromEntries(Object.entries(attributes).filter(([name]) => !added.includes(name)));
}
