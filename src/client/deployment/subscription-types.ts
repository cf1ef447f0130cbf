import { ownerInvokerOf } from "../../admin/owner-invoker.ts";
import { brokerTopicNames } from "../../cluster/topics/partition-layout.ts";
import { describeTypeConflict } from "../../provisioning/loaded-type.ts";
import { internalsOf } from "../internals.ts";
import type { DeploymentClients, Inspection } from "./inspect-topic.ts";

/**
 * Returns a line for each subscription that is loaded with another type than that of its entry. Call it after the plan
 * has been applied, which loads the others.
 */
export async function compareTypes(
  { danube, admin }: DeploymentClients,
  { plan: { topic, subscriptions }, existing }: Inspection,
): Promise<string[]> {
  const { cluster, closing } = internalsOf(danube).currentScope();
  const names = existing ? brokerTopicNames(topic, existing.partitions) : [];
  const lines = await Promise.all(
    subscriptions.map(({ name: subscription, type = "shared" }) =>
      describeTypeConflict(cluster, names, { topic, subscription, type, admin: ownerInvokerOf(admin) }, closing),
    ),
  );
  return lines.filter((line) => line !== undefined);
}
