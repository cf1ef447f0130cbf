import type { Admin, FailurePolicy, TopicGrowth } from "../../admin/admin.ts";
import { describeCopyFailures } from "../../admin/grow-topic.ts";
import { resolvePolicy } from "../../admin/subscriptions.ts";
import { namespaceOf } from "../../cluster/names/topic-name.ts";
import { DanubeError } from "../../errors.ts";
import { ignoreCodes } from "../../registry/errors.ts";
import type { DeploymentClients, DesiredTopic, Inspection } from "./inspect-topic.ts";

/** With the brokers' own policy, a subscription stalls when a message is delivered six times. */
const defaultPolicy: Partial<FailurePolicy> = { ackTimeoutMs: 600_000, maxRedeliveryCount: 1_000_000 };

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
    const { dispatch, partitions } = plan;
    await admin.topics.create(topic, { dispatch, partitions, grow: true, onGrowth: (result) => (growth = result) });
    changes.push(existing ? `grew ${topic} to ${partitions} partitions` : `created ${topic}`);
  }
  await setMissingPolicies(admin, { ...plan, subscriptions });
  await createSubscriptions(clients, { ...plan, subscriptions });
  const isBound = await bindSubject(clients, plan);

  const missing = await findMissing();
  if (missing.length > 0) {
    throw new DanubeError("UNAVAILABLE", `could not create subscription ${missing.join(", ")} of ${topic}; try again`);
  }
  checkGrowth(growth, plan);
  changes.push(...added.map((name) => `created subscription ${name} of ${topic}`));
  if (existing && isBound) {
    changes.push(`attached ${schema?.subject} to ${topic}`);
  }
  return changes;
}

/** Brokers read a policy only when they create or load the subscription. Added partitions get that of the first. */
async function setMissingPolicies(admin: Admin, { topic, subscriptions }: DesiredTopic): Promise<void> {
  const { failurePolicy, setFailurePolicy } = admin.subscriptions;
  const { partitions } = await admin.topics.describe(topic);

  async function setWhereMissing(subscription: string): Promise<void> {
    const stored = await Promise.all(partitions.map((partition) => failurePolicy(partition.topic, subscription)));
    const policies = stored.map((policy) => (policy && isBrokerDefault(policy) ? undefined : policy));
    for (const partition of partitions.filter((_, i) => !policies[i])) {
      await setFailurePolicy(partition.topic, subscription, policies[0] ?? defaultPolicy);
    }
  }

  for (const { name } of subscriptions) {
    await setWhereMissing(name).catch(ignoreCodes("UNSUPPORTED"));
  }
}

/** A broker stores its default when the first consumer subscribes, so it is not an operator's choice. */
function isBrokerDefault(policy: FailurePolicy): boolean {
  return Object.entries(resolvePolicy({})).every(([key, value]) => Reflect.get(policy, key) === value);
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

/** A producer creates the missing subscriptions without disturbing running consumers. It also checks the subject. */
async function createSubscriptions({ danube, admin }: DeploymentClients, plan: DesiredTopic): Promise<void> {
  const { topic, dispatch } = plan;
  // This producer sends nothing, so it also accepts a schema that only consumers can use.
  const schema = plan.schema && { ...plan.schema, encode: () => new Uint8Array() };
  const subscriptions = plan.subscriptions.length > 0 ? plan.subscriptions : undefined;
  const producer = await danube.createProducer<never>({ topic, schema, dispatch, subscriptions, admin, create: false });
  await producer.close();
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
