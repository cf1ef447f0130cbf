import type { Admin } from "../../admin/admin.ts";
import { confirmSlashName, slashAdvice } from "../../admin/slash-names.ts";
import { isUnavailableFeature } from "../../cluster/operations/admin-query.ts";
import { probeOwner } from "../../consumer/provisioning/subscription-presence.ts";
import { DanubeError } from "../../errors.ts";
import { timeLimit } from "../../lib/timeout.ts";
import { isLoaded, type SubscriptionState } from "../../protocol/subscription-probe.ts";
import { isSingleConsumer, type SubscriptionType } from "../../wire/subscription-type.ts";
import type { ConnectionValues } from "../connection.ts";
import { printError } from "../output.ts";
import { withCluster } from "./with-cluster.ts";

/** Partition indexes. `undefined` represents a non-partitioned topic. */
interface PartitionsToCreate {
  readonly missing: (number | undefined)[];
  /** Empty partitions whose probe has failed. Connecting a consumer to them is harmless. */
  readonly unconfirmed: (number | undefined)[];
}

/** A topic or partition that lists the subscription, but may have only its failure policy, which retains nothing. */
interface DoubtfulPartition {
  readonly name: string;
  readonly mayHaveMessages: boolean;
}

/** Finds the partitions that lack a subscription. Prints a warning for those where it cannot safely be created. */
export async function findPartitionsToCreate(
  admin: Admin,
  values: ConnectionValues,
  { topic, subscription, type }: { topic: string; subscription: string; type: SubscriptionType },
): Promise<PartitionsToCreate> {
  const { dispatch, partitions } = await admin.topics.describe(topic);
  if (dispatch !== "reliable") {
    throw new DanubeError("DISPATCH_MISMATCH", `${topic} is non-reliable and does not store messages`);
  }
  const names = partitions.map((partition) => partition.topic);
  const hasSlash = subscription.includes("/");
  const isListed = await Promise.all(names.map((name) => admin.subscriptions.exists(name, subscription)));
  const isConfirmed = await Promise.all(
    names.map((name, i) => hasSlash && isListed[i] && confirmSlashName(admin, name, subscription, type)),
  );
  const listed = names.filter((_, i) => isListed[i] && !isConfirmed[i]);
  const missing = names.filter((_, i) => !isListed[i]);
  const unconfirmed: string[] = [];
  const doubtful = listed.length > 0 ? await findDoubtful(admin, topic, listed, subscription) : [];
  const states =
    doubtful.length > 0
      ? await probe(
          values,
          doubtful.map(({ name }) => name),
          subscription,
        )
      : [];
  // After a restart, a subscription with a backlog is absent too, and a key-shared consumer loses what it receives. With
  // a slash, only an exclusive one is still in doubt. Its cursor is hidden, and would skip messages if the log is shorter.
  const isRiskyType = hasSlash ? isSingleConsumer(type) : type === "key-shared";
  for (const [i, { name, mayHaveMessages }] of doubtful.entries()) {
    const state = states[i] as SubscriptionState;
    if (isLoaded(state)) {
      continue;
    }
    const isRisky = state === "absent" ? mayHaveMessages && isRiskyType : mayHaveMessages || hasSlash;
    if (isRisky) {
      printError(`danube: ${describeDoubt(name, subscription)}`);
    } else {
      (state === "absent" ? missing : unconfirmed).push(name);
    }
  }
  const indexOf = (name: string) => (name === topic ? undefined : names.indexOf(name));
  return { missing: missing.map(indexOf), unconfirmed: unconfirmed.map(indexOf) };
}

/** Excludes the partitions on which a consumer or a cursor proves that the subscription exists. */
async function findDoubtful(
  admin: Admin,
  topic: string,
  listed: readonly string[],
  subscription: string,
): Promise<DoubtfulPartition[]> {
  const [diagnoses, ranges] = await Promise.all([
    admin.subscriptions.explain(topic, subscription),
    admin.topics.timeRange(topic),
  ]).catch((error) => (isUnavailableFeature(error) ? [] : Promise.reject(error)));
  const hasSlash = subscription.includes("/");
  if (!diagnoses || !ranges) {
    // Danube 0.16 and earlier list a failure policy separately, but truncate names at a slash.
    return hasSlash ? listed.map((name) => ({ name, mayHaveMessages: true })) : [];
  }
  return diagnoses.flatMap(({ topic: name, consumers, backlog }, i) => {
    const last = ranges[i]?.last;
    const isInUse = !hasSlash && (consumers > 0 || (last !== undefined && backlog <= last.offset));
    return listed.includes(name) && !isInUse ? [{ name, mayHaveMessages: last !== undefined }] : [];
  });
}

/** Queries the owners on their client ports. The state is `"unknown"` if a query fails. */
function probe(values: ConnectionValues, names: readonly string[], subscription: string): Promise<SubscriptionState[]> {
  return withCluster(values, (cluster) => {
    const limit = timeLimit(cluster.attemptTimeoutMs);
    return Promise.all(
      names.map((name) => probeOwner(cluster, name, subscription, limit.signal).catch(() => "unknown" as const)),
    ).finally(limit.end);
  });
}

function describeDoubt(name: string, subscription: string): string {
  return subscription.includes("/")
    ? `cannot confirm that ${subscription} exists on ${name}: ${slashAdvice}`
    : `${name} reports no cursor for ${subscription}: if the subscription has only a failure policy, no messages are retained until a consumer connects`;
}
