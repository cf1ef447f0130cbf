// Rejects a non-reliable topic where a subscription depends on stored messages. A topic whose dispatch the broker does
// not reveal is accepted; see `queryDispatch`.

import type { Cluster } from "../../cluster/cluster.ts";
import { partitionName } from "../../cluster/names/topic-name.ts";
import { findLayout } from "../../cluster/operations/find-layout.ts";
import { queryDispatch } from "../../cluster/operations/query-dispatch.ts";
import type { Owner } from "../../cluster/routing/ownership.ts";
import { DanubeError, isDanubeError } from "../../errors.ts";
import { withDetails } from "../../lib/error-details.ts";
import { timeLimit } from "../../lib/timeout.ts";
import { reliableTopicAdvice } from "../../producer/setup/registration.ts";
import type { ResolvedSubscribeOptions } from "../options.ts";
import type { PartitionOptions } from "../partition/interfaces.ts";

/** How long an unavailable dead-letter topic may delay `subscribe`. Its publisher repeats the check. */
const deadLetterCheckMs = 2_000;

/** Call before Subscribe, which would displace a running consumer of the same name. */
export async function checkSubscribedTopic(
  cluster: Cluster,
  { topic, subscription, isInternal }: PartitionOptions,
  owner: Owner,
  signal: AbortSignal,
): Promise<void> {
  if (await isNonReliable(cluster, owner, signal)) {
    const problem = `subscription ${subscription} requires a reliable topic, but ${topic} is non-reliable and stores no messages`;
    const alternative = isInternal ? "" : '. To accept the loss, specify non-reliable dispatch in "create"';
    const error = new DanubeError("DISPATCH_MISMATCH", `${problem}; ${reliableTopicAdvice(topic)}${alternative}`);
    throw withDetails(error, { options: ["create"] });
  }
}

/** Reports an unusable dead-letter topic when the application starts, rather than on the first dead letter. */
export async function checkDeadLetterTopic(
  cluster: Cluster,
  { deadLetter: topic, temporary, createTimeoutMs }: ResolvedSubscribeOptions,
  signal: AbortSignal,
): Promise<void> {
  if (typeof topic !== "string") {
    return;
  }
  const layout = await findLayout(cluster, topic, signal).catch((error) => {
    // Other failures may end before the first dead letter.
    if (signal.aborted || (isDanubeError(error) && error.code === "INVALID_TOPIC")) {
      throw error;
    }
  });
  if (temporary || !layout || layout.kind === "none") {
    return;
  }
  const limit = timeLimit(Math.min(deadLetterCheckMs, createTimeoutMs / 4), signal);
  const isRejected = await cluster.ownership
    .owner(layout.kind === "partitioned" ? partitionName(topic, 0) : topic, limit.signal)
    .then(
      (owner) => isNonReliable(cluster, owner, limit.signal),
      () => false,
    )
    .finally(limit.end);
  if (isRejected) {
    throw nonReliableDeadLetterError(topic);
  }
}

export function nonReliableDeadLetterError(topic: string): DanubeError {
  const problem = `"deadLetter" requires a reliable topic, but ${topic} is non-reliable and would discard the failed messages`;
  return new DanubeError("DISPATCH_MISMATCH", `${problem}; ${reliableTopicAdvice(topic)}`);
}

async function isNonReliable(
  { brokers, attemptTimeoutMs: timeoutMs }: Cluster,
  { topic, target, assigned }: Owner,
  signal: AbortSignal,
): Promise<boolean> {
  const limits = { timeoutMs, signal };
  return assigned && (await queryDispatch(brokers, target, topic, limits)) === "non-reliable";
}
