import { explainConsumerStall, getSubscriptionFailurePolicy } from "../../gen/danube_admin/danube_admin_wire.ts";
import { hasStoredCursor } from "../cluster/operations/topic-admin.ts";
import type { PartitionBacklog } from "./admin.ts";
import type { AdminCalls } from "./calls.ts";
import { listSubscriptionNames } from "./find-topics.ts";
import { type OwnedPartition, resolveOwners } from "./owners.ts";

/** Queries the owner of each partition for the backlog of each subscription. */
export async function listBacklogs(calls: AdminCalls, topic: string): Promise<PartitionBacklog[]> {
  const parts = await resolveOwners(calls, topic);
  const backlogs: PartitionBacklog[] = [];
  for (const subscription of await listSubscriptionNames(calls, parts)) {
    backlogs.push(...(await Promise.all(parts.map((part) => fetchBacklog(part, subscription)))));
  }
  return backlogs;
}

async function fetchBacklog(
  { topic, dispatch, invoke }: OwnedPartition,
  subscription: string,
): Promise<PartitionBacklog> {
  const request = { topic, subscription };
  const response = dispatch === "reliable" ? await invoke(explainConsumerStall, request) : undefined;
  if (!response || response.status === "subscription_not_found") {
    return { ...request, backlog: undefined, estimate: undefined };
  }
  const estimate = Number(response.backlog);
  // A listed name may be only the start of a name with a slash, for which the broker counts the whole log.
  const isExact =
    estimate === 0 ||
    (await invoke(getSubscriptionFailurePolicy, request)).failurePolicy !== undefined ||
    (await hasStoredCursor(invoke, topic, subscription));
  return { ...request, backlog: isExact ? estimate : undefined, estimate };
}
