import { TopicAdmin } from "../../gen/danube_admin/danube_admin_pb.ts";
import { optionalTimeoutMs } from "../cluster/operations/optional-query.ts";
import { DanubeError } from "../errors.ts";
import { withDetails } from "../lib/error-details.ts";
import { sanitizeText } from "../lib/safe-text.ts";
import { shellCommand } from "../lib/shell-command.ts";
import { now } from "../lib/time.ts";
import { sleep } from "../lib/timers.ts";
import { errorText } from "../lib/user-callbacks.ts";
import { copySubscriptions, listPartitions, type WithOwner } from "../provisioning/copy-subscriptions.ts";
import type { TopicGrowth, TopicSummary } from "./admin.ts";
import type { AdminCalls } from "./calls.ts";
import { hasErrorCode } from "./errors.ts";
import { listSubscriptionNames, topicPropagationMs } from "./find-topics.ts";
import { type OwnedPartition, resolveOwners } from "./owners.ts";

const truncation = "brokers truncate listed names at the first slash";

export function describeCopyFailures({ topic, failures }: TopicGrowth): string[] {
  const fix = `before publishing, restart the consumers or run \`${createCommand(topic)}\``;
  return failures.map(({ subscription, reason }) => {
    const affected = subscription === undefined ? "the subscriptions" : `subscription ${subscription}`;
    return `could not extend ${affected} to the new partitions (${reason}); ${fix}`;
  });
}

/** The admin client has no event listener, so it logs warnings like a client without `onEvent`. */
export function warnOfCopyFailures(growth: TopicGrowth): void {
  for (const message of describeCopyFailures(growth)) {
    console.warn(`danube: SUBSCRIPTION_MISSING: ${sanitizeText(message)}`);
  }
}

/**
 * Rejects if added partitions would store nothing for a subscription of the `existing` ones. Every subscription that has
 * had a consumer has a failure policy, so a listed name without one may be truncated at a slash, and cannot be extended.
 */
export async function checkExtendable(
  calls: AdminCalls,
  topic: string,
  existing: readonly TopicSummary[],
): Promise<void> {
  const checked = new Set<string>();
  for (const { topic: name } of existing) {
    const listed = await listSubscriptionNames(calls, [{ topic: name }]);
    for (const subscription of listed.filter((other) => !checked.has(other))) {
      checked.add(subscription);
      const request = { topic: name, subscription };
      if (!(await calls.call(TopicAdmin.method.getSubscriptionFailurePolicy, request, name)).failurePolicy) {
        const problem = `${topic} was not grown, because the new partitions might lack the subscription that is listed as ${subscription}: either it has never had a consumer, or its name is longer (${truncation})`;
        const fix = `set "grow", and run \`${createCommand(topic)}\` for it before you publish`;
        throw withDetails(new DanubeError("UNSUPPORTED", `${problem}; ${fix}`), { options: ["grow"] });
      }
    }
  }
}

function createCommand(topic: string): string {
  return shellCommand("danube-js subscriptions create", [topic, "NAME"], "--type TYPE");
}

/** How long to wait for a cluster to assign and load new partitions. */
const retryTimeoutMs = 5_000;

/** Copies the subscriptions of a reliable topic to the partitions in `added`. Never rejects. */
export async function copyToAddedPartitions(
  calls: AdminCalls,
  topic: string,
  names: readonly string[],
  added: ReadonlySet<string>,
): Promise<TopicGrowth["failures"]> {
  let subscriptions: string[] | undefined;
  try {
    const existing = names.filter((name) => !added.has(name)).map((name) => ({ topic: name }));
    subscriptions = await listSubscriptionNames(calls, existing);
    if (subscriptions.length === 0) {
      return [];
    }
    const withOwner = createOwnerCaller(calls, topic);
    const partitions = await listPartitions(withOwner, names, added, optionalTimeoutMs());
    const { failed, unverified } = await copySubscriptions(withOwner, partitions);
    return [
      ...[...failed].map(([subscription, error]) => ({ subscription, reason: errorText(error) })),
      ...[...unverified].map((name) => ({ subscription: `${name}/…`, reason: truncation })),
    ];
  } catch (error) {
    return (subscriptions ?? [undefined]).map((subscription) => ({ subscription, reason: errorText(error) }));
  }
}

function createOwnerCaller(calls: AdminCalls, topic: string): WithOwner {
  let owners: Promise<OwnedPartition[]> | undefined;
  return async (name, operation) => {
    const deadline = now() + retryTimeoutMs;
    for (;;) {
      try {
        owners ??= resolveOwners(calls, topic);
        const owner = (await owners).find((part) => part.topic === name);
        if (!owner) {
          throw new DanubeError("UNAVAILABLE", `no broker currently serves ${name}`);
        }
        return await operation(owner.invoke);
      } catch (error) {
        if (!hasErrorCode(error, "UNAVAILABLE") || now() >= deadline) {
          throw error;
        }
        owners = undefined;
        await sleep(topicPropagationMs);
      }
    }
  };
}
