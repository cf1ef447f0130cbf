import type { TopicGrowth } from "../../admin/admin.ts";
import { describeCopyFailures } from "../../admin/grow-topic.ts";
import { namespaceOf } from "../../cluster/names/topic-name.ts";
import { runWithTimeout } from "../../cluster/operations/operation-timeout.ts";
import { brokerTopicNames } from "../../cluster/topics/partition-layout.ts";
import { DanubeError, topicNotFound } from "../../errors.ts";
import { ensureSubscriptions } from "../../provisioning/ensure-subscriptions.ts";
import { internalsOf } from "../internals.ts";
import { setMissingPolicies } from "./failure-policies.ts";
import type { DeploymentClients, DesiredTopic, Inspection } from "./inspect-topic.ts";
import { setWindows } from "./windows.ts";

/** Creates what an inspected topic lacks. Returns a line for each change. */
export async function applyPlan(clients: DeploymentClients, inspection: Inspection): Promise<string[]> {
  const { admin } = clients;
  const { plan, existing } = inspection;
  const { topic, schema, partitions = 0 } = plan;
  // A non-reliable topic stores nothing for a subscription.
  const subscriptions = plan.dispatch === "reliable" ? plan.subscriptions : [];
  const findMissing = async () => {
    const exists = await Promise.all(subscriptions.map(({ name }) => admin.subscriptions.exists(topic, name)));
    return subscriptions.filter((_, i) => !exists[i]).map(({ name }) => name);
  };
  const added = existing ? await findMissing() : subscriptions.map(({ name }) => name);

  const changes: string[] = [];
  if (!existing && (await admin.namespaces.create(namespaceOf(topic)))) {
    changes.push(`created namespace ${namespaceOf(topic)}`);
  }
  let growth: TopicGrowth | undefined;
  if (!existing || existing.partitions < partitions) {
    const { dispatch, intent, partitions } = plan;
    await admin.topics.create(topic, {
      dispatch,
      ...(intent && { intent }),
      partitions,
      grow: true,
      onGrowth: (result) => (growth = result),
    });
    changes.push(existing ? `grew ${topic} to ${partitions} partitions` : `created ${topic}`);
  }
  await setMissingPolicies(admin, { ...plan, subscriptions });
  const resized = await setWindows(admin, plan);
  await createSubscriptions(clients, { ...inspection, plan: { ...plan, subscriptions } });
  const isBound = await bindSubject(clients, plan);

  checkGrowth(growth, plan);
  changes.push(...added.map((name) => `created subscription ${name} of ${topic}`));
  for (const name of resized.filter((name) => !added.includes(name))) {
    changes.push(`set the window of subscription ${name} of ${topic} to ${plan.windows?.get(name)}`);
  }
  if (existing && isBound) {
    changes.push(`attached ${schema?.subject} to ${topic}`);
  }
  return changes;
}

/** Binds the topic to its subject, unless it has one. Returns whether it did. An operator's validation policy is kept. */
async function bindSubject(
  { danube: { schemas } }: DeploymentClients,
  { topic, schema }: DesiredTopic,
): Promise<boolean> {
  if (schema?.subject === undefined || (await schemas.topicConfig(topic)).subject !== undefined) {
    return false;
  }
  await schemas.configureTopic(topic, { subject: schema.subject, policy: "none" });
  return true;
}

/** The subscriptions of a partition that has just been created start at its first message. */
async function createSubscriptions({ danube }: DeploymentClients, { plan, existing }: Inspection): Promise<void> {
  const { currentScope, options } = internalsOf(danube);
  const { cluster, closing } = currentScope();
  const { topic, subscriptions, partitions = 0 } = plan;
  const names = brokerTopicNames(topic, Math.max(partitions, existing?.partitions ?? 0));
  const old = new Set(existing ? brokerTopicNames(topic, existing.partitions) : []);
  const limits = { name: `creating the subscriptions of ${topic}`, timeoutMs: options.createTimeoutMs, closing };
  const exists = await runWithTimeout(cluster, limits, (signal) =>
    ensureSubscriptions(cluster, names, subscriptions, { isNew: (name) => !old.has(name), signal }),
  );
  if (!exists) {
    throw topicNotFound(topic);
  }
}

/** Rejects if the new partitions may lack an unlisted subscription. The listed ones have been created since. */
function checkGrowth(growth: TopicGrowth | undefined, { subscriptions }: DesiredTopic): void {
  const isUnlisted = (name: string | undefined) => subscriptions.every((listed) => listed.name !== name);
  const failures = growth?.failures.filter(({ subscription }) => isUnlisted(subscription)) ?? [];
  if (growth && failures.length > 0) {
    throw new DanubeError(
      "UNAVAILABLE",
      `${growth.topic}: ${describeCopyFailures({ ...growth, failures }).join("; ")}`,
    );
  }
}
