import type { Admin } from "../../admin/admin.ts";
import type { InternalSubscriptions } from "../../admin/subscriptions.ts";
import type { Danube } from "../../client/danube.ts";
import { internalsOf } from "../../client/internals.ts";
import { runWithTimeout } from "../../cluster/operations/operation-timeout.ts";
import { DanubeError } from "../../errors.ts";
import { ensureSubscription, type SubscriptionSpec } from "../../provisioning/ensure-subscription.ts";

/** Creates a subscription in each partition of a reliable topic that lacks it. Resolves with `false` if none does. */
export async function createSubscription(
  admin: Admin,
  danube: Danube,
  topic: string,
  subscription: SubscriptionSpec,
): Promise<boolean> {
  const { dispatch, partitions } = await admin.topics.describe(topic);
  if (dispatch !== "reliable") {
    throw new DanubeError("DISPATCH_MISMATCH", `${topic} is non-reliable and does not store messages`);
  }
  const { isEstablished } = admin.subscriptions as InternalSubscriptions;
  const { currentScope, options } = internalsOf(danube);
  const { cluster, closing } = currentScope();

  async function createIn(name: string, signal: AbortSignal): Promise<boolean> {
    // After a restart or a move, the first consumer sets the type again, so an existing subscription must get none.
    return !(await isEstablished(name, subscription.name)) && ensureSubscription(cluster, name, subscription, signal);
  }

  const limits = { name: `creating ${subscription.name} on ${topic}`, timeoutMs: options.createTimeoutMs, closing };
  const results = await runWithTimeout(cluster, limits, (signal) =>
    Promise.all(partitions.map((partition) => createIn(partition.topic, signal))),
  );
  return results.includes(true);
}
