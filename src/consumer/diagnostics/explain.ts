import { explainConsumerStall } from "../../../gen/danube_admin/danube_admin_wire.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import type { Condition } from "../../cluster/health/stall-monitor.ts";
import { type FeatureRequirement, queryOwner } from "../../cluster/operations/admin-query.ts";
import { type BrokerDiagnosis, toDiagnosis } from "../../cluster/operations/topic-admin.ts";
import { timeLimit } from "../../lib/timeout.ts";
import { errorText } from "../../lib/user-callbacks.ts";
import type { SubscribeOptions } from "../options.ts";
import type { Explanation, SubscriptionStatus } from "../subscription.ts";

const queryTimeoutMs = 3_000;
const feature: FeatureRequirement = {
  name: "subscription diagnosis",
  alternative: "use `danube-js subscriptions backlog` to read the broker metrics instead",
};

/** See `Subscription.explain`. */
export async function explain(
  cluster: Cluster,
  status: SubscriptionStatus,
  conditions: readonly Condition[],
  { from }: Pick<SubscribeOptions, "from">,
): Promise<Explanation> {
  const { subscription, received } = status;
  const reasons = new Set(conditions.map(({ message }) => message));
  if (reasons.size === 0) {
    const mayExpectEarlier = received === 0 && (from === undefined || from === "next");
    const positionHint = mayExpectEarlier
      ? '; a new subscription does not receive earlier messages unless "from" specifies an earlier position'
      : "";
    reasons.add(`the client is waiting for messages${positionHint}`);
  }
  const limit = timeLimit(queryTimeoutMs);
  const diagnose = (topic: string) =>
    queryOwner(cluster, feature, topic, limit.signal, (query) =>
      query(explainConsumerStall, { topic, subscription }),
    ).then(
      (response) => toDiagnosis(response, subscription),
      (error) => void reasons.add(`no diagnosis available from the broker: ${errorText(error)}`),
    );
  const partitions = await Promise.all(
    status.partitions.map(async (partition) => ({ ...partition, broker: await diagnose(partition.topic) })),
  );
  limit.end();
  const brokerAdvice = partitions.flatMap(({ topic, broker }) => (broker ? [formatAdvice(topic, broker)] : []));
  return { reasons: [...reasons, ...brokerAdvice], partitions };
}

/** Translates a broker's diagnosis into advice for users of this client. */
export function formatAdvice(topic: string, { status, backlog, consumers, open, diagnosis }: BrokerDiagnosis): string {
  const advice: Record<string, string> = {
    subscription_not_found:
      "has no such subscription, so no messages are retained for it; check the name or start a consumer",
    unknown: `could not be diagnosed. ${diagnosis}`,
    caught_up: "has no backlog; if messages are missing, check that producers publish to this topic",
    no_active_consumers: `has a backlog of up to ${backlog} and no active consumer; start a consumer`,
    backlogged_or_stalled: `has a backlog of up to ${backlog} (on Danube 0.17, this count includes recently acknowledged messages), about ${open} unacknowledged message(s), and ${consumers} consumer(s). If this persists, either a consumer is not acknowledging (call its explain() for details) or a message that failed too often is blocking the subscription (unblock it with admin.subscriptions.seek())`,
  };
  return `${topic} ${advice[status] ?? `has status ${status}: ${diagnosis}`}`;
}
