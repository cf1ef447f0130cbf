import type { RepairContext } from "./context.ts";

interface Renewal {
  /** Number of messages that the probe has recovered. */
  readonly late: number;
  /** Whether the recovered messages start exactly where the subscription stopped, so that no backlog was lost. */
  readonly isComplete: boolean;
}

/** Reports that a subscription was recreated, which deletes its backlog. */
export function reportRenewal({ cluster, options }: RepairContext, { late, isComplete }: Renewal): void {
  const { topicName: topic, subscription } = options;
  cluster.events.emit({ type: "subscription-repaired", topic, subscription, how: "renewed", late });
  if (!isComplete) {
    const problem = `subscription ${subscription} on ${topic} stalled and was recreated, so its backlog may be lost`;
    cluster.events.warn("MESSAGES_MISSED", `${problem}; republish those messages and upgrade to Danube 0.18 or later`);
  }
}
