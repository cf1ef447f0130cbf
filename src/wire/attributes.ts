/** The attributes for long-running jobs and requests. Brokers and other clients use the same names. */
export const attribute = {
  /** Milliseconds since 1970. */
  deadline: "x-danube-deadline-ms",
  root: "x-danube-root-msg-id",
  parent: "x-danube-parent-msg-id",
  checkpoint: "x-danube-checkpoint-b64",
  correlation: "x-danube-correlation-id",
  replyTo: "x-danube-reply-to",
  /** Of a request. Other clients would take an error for the answer. */
  acceptsError: "x-danube-js-accepts-error",
  error: "x-danube-js-error",
  /** Of a producer with `deduplicate`. */
  sentId: "x-deduplication-id",
  /** For `SendOptions.deduplicationId`. Consumers that do not know it treat it like any other. */
  givenId: "x-application-deduplication-id",
} as const;

/** The attributes that a dead letter has more than its message. Brokers write the same ones, except `schema`. */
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

/** The attributes that a dead letter's message had. */
export function originalAttributes(attributes: Readonly<Record<string, string>>): Record<string, string> {
  const added: readonly string[] = Object.values(deadLetterAttribute);
  return Object.fromEntries(Object.entries(attributes).filter(([name]) => !added.includes(name)));
}
