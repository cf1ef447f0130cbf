import { explainConsumerStall } from "../../../gen/danube_admin/danube_admin_wire.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import type { Condition } from "../../cluster/health/stall-monitor.ts";
import { type FeatureRequirement, queryOwner } from "../../cluster/operations/admin-query.ts";
import { type BrokerDiagnosis, toDiagnosis } from "../../cluster/operations/topic-admin.ts";
import { unlessAborted } from "../../lib/abort.ts";
import { timeLimit } from "../../lib/timeout.ts";
import { errorText } from "../../lib/user-callbacks.ts";
import type { SubscribeOptions } from "../options.ts";
import type { Explanation, SubscriptionStatus } from "../subscription.ts";
import { describeCauses } from "./stall-advice.ts";
import { suspectsOf } from "./stall-causes.ts";

const queryTimeoutMs = 3_000;
const feature: FeatureRequirement = {
  name: "subscription diagnosis",
  alternative: 'alternatively, pass "admin" to subscribe()',
};

/** See `Subscription.explain`. */
export async function explain(
  cluster: Cluster,
  status: SubscriptionStatus,
  conditions: readonly Condition[],
  { from, admin }: Pick<SubscribeOptions, "from" | "admin">,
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
  async function diagnose(topic: string): Promise<BrokerDiagnosis | undefined> {
    try {
      if (admin) {
        return (await unlessAborted(admin.subscriptions.explain(topic, subscription), limit.signal))[0];
      }
      return await queryOwner(cluster, feature, topic, limit.signal, async (query) =>
        toDiagnosis(await query(explainConsumerStall, { topic, subscription }), subscription),
      );
    } catch (error) {
      reasons.add(`no diagnosis available from the broker: ${errorText(error)}`);
      return undefined;
    }
  }
  const partitions = await Promise.all(
    status.partitions.map(async (partition) => ({ ...partition, broker: await diagnose(partition.topic) })),
  );
  limit.end();
  const brokerAdvice = partitions.flatMap(({ topic, broker }) =>
    broker ? [formatAdvice(topic, subscription, broker)] : [],
  );
  return { reasons: [...reasons, ...brokerAdvice], partitions };
}

/** Translates a broker's diagnosis into advice for users of this client. */
export function formatAdvice(topic: string, subscription: string, broker: BrokerDiagnosis): string {
  const { status, backlog, consumers, open, diagnosis } = broker;
  const advice: Record<string, string> = {
    subscription_not_found:
      "has no such subscription, so no messages are retained for it; check the name or start a consumer",
    unknown: `could not be diagnosed. ${diagnosis}`,
    caught_up: "has no backlog; if messages are missing, check that producers publish to this topic",
    no_active_consumers: `has a backlog of ${backlog} and no active consumer; start a consumer`,
    backlogged_or_stalled: `has a backlog of ${backlog}, ${open} unacknowledged message(s), and ${consumers} consumer(s). If its consumers are idle, ${describeCauses(suspectsOf(broker), topic, subscription, undefined)}`,
  };
  return `${topic} ${advice[status] ?? `has status ${status}: ${diagnosis}`}`;
}
