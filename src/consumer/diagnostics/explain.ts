import { explainConsumerStall } from "../../../gen/danube_admin/danube_admin_wire.ts";
import { askOwner, type NewFeature } from "../../cluster/ask-owner.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { timeLimit } from "../../lib/time-limit.ts";
import { errorText } from "../../lib/user-callbacks.ts";
import { type BrokerDiagnosis, toDiagnosis } from "../../protocol/topic-admin.ts";
import type { Explanation, SubscriptionStatus } from "../subscription.ts";

const askMs = 3_000;
const feature: NewFeature = {
  name: "the diagnosis",
  instead: "`danube subscriptions backlog` reads the brokers' metrics",
};

/** See `Subscription.explain`. */
export async function explain(
  cluster: Cluster,
  status: SubscriptionStatus,
  known: readonly string[],
): Promise<Explanation> {
  const { subscription, received } = status;
  const reasons = new Set(known);
  if (reasons.size === 0) {
    const early = received === 0 ? '; a new subscription gets none that was published before it, except by "from"' : "";
    reasons.add(`the client waits for messages${early}`);
  }
  const limit = timeLimit(askMs);
  const diagnose = (topic: string) =>
    askOwner(cluster, feature, topic, limit.signal, (ask) => ask(explainConsumerStall, { topic, subscription })).then(
      (response) => toDiagnosis(response, subscription),
      (error) => void reasons.add(`the broker does not tell: ${errorText(error)}`),
    );
  const partitions = await Promise.all(
    status.partitions.map(async (one) => ({ ...one, broker: await diagnose(one.topic) })),
  );
  limit.end();
  const said = partitions.flatMap(({ topic, broker }) => (broker ? [adviceOf(topic, broker)] : []));
  return { reasons: [...reasons, ...said], partitions };
}

/** What a broker's diagnosis means for the user of this client. */
export function adviceOf(topic: string, { status, backlog, consumers, open, diagnosis }: BrokerDiagnosis): string {
  const advice: Record<string, string> = {
    subscription_not_found: "has no such subscription, and keeps nothing for it: check the name, or start a consumer",
    unknown: `has no diagnosis. ${diagnosis}`,
    caught_up: "has no backlog: if you miss messages, check that producers publish to this topic",
    no_active_consumers: `has a backlog of up to ${backlog}, and no consumer: start one`,
    backlogged_or_stalled: `has a backlog of up to ${backlog} (Danube 0.17 still counts the last acknowledged messages), about ${open} open, consumers: ${consumers}. If that stays so, a consumer does not acknowledge (its explain() says why), or a message that failed too often blocks the subscription (admin.subscriptions.seek() frees it)`,
  };
  return `${topic} ${advice[status] ?? `is ${status}: ${diagnosis}`}`;
}
