import process from "node:process";
import type { Admin } from "../../admin/admin.ts";
import { ownerInvokerOf } from "../../admin/owner-invoker.ts";
import type { Danube } from "../../client/danube.ts";
import { internalsOf } from "../../client/internals.ts";
import { parseTopic } from "../../cluster/names/topic-name.ts";
import { findLayout } from "../../cluster/operations/find-layout.ts";
import { runWithTimeout } from "../../cluster/operations/operation-timeout.ts";
import { optionalTimeoutMs } from "../../cluster/operations/optional-query.ts";
import { brokerTopicName } from "../../cluster/topics/partition-layout.ts";
import { randomUuid } from "../../lib/random-uuid.ts";
import { isSubscriptionLoaded } from "../../provisioning/loaded-subscription.ts";
import { findStoredType } from "../../provisioning/stored-type.ts";
import type { SubscriptionType } from "../../wire/subscription-type.ts";
import { withLazyAdmin } from "../lazy-admin.ts";

interface Visitor {
  readonly topic: string;
  readonly subscription: string;
  readonly name: string | undefined;
  readonly partitions: readonly number[] | undefined;
}

/**
 * Returns the options with which a visitor leaves a subscription's type as it is. Every new consumer overwrites the
 * stored type, and the first one after a restart also sets the loaded one.
 */
export async function chooseStoredType(
  danube: Danube,
  values: Parameters<typeof withLazyAdmin>[0],
  { topic: topicOption, subscription, name, partitions }: Visitor,
  signal: AbortSignal,
): Promise<{ type: SubscriptionType; name: string }> {
  const topic = parseTopic(topicOption);
  const { currentScope, options } = internalsOf(danube);
  const { cluster, closing } = currentScope();

  async function readType(topicName: string, signal: AbortSignal): Promise<SubscriptionType> {
    const owner = await cluster.ownership.owner(topicName, signal);
    const find = (admin?: Admin) => {
      const viaAdmin = ownerInvokerOf(admin)?.(topicName);
      const timeoutMs = optionalTimeoutMs(options.createTimeoutMs);
      return findStoredType(cluster, owner, subscription, { timeoutMs, signal, trustsDefaultPolicy: true, viaAdmin });
    };
    const hasAdminUrl = values.admin ?? process.env["DANUBE_ADMIN_URL"];
    const found = await (hasAdminUrl ? withLazyAdmin({ ...values, "timeout-ms": undefined }, find) : find());
    if (found === "missing" || found === "untyped") {
      // A loaded subscription has a stored type, and exclusive reads like none.
      return (await isSubscriptionLoaded(cluster, owner, subscription, signal)) ? "exclusive" : "shared";
    }
    return found ?? "shared";
  }

  // Without a broker, this fails as `subscribe` would.
  const operation = { name: "subscribe", topic } as const;
  const limits = { name: `subscribe to ${topic}`, operation, timeoutMs: options.createTimeoutMs, closing, signal };
  const type = await runWithTimeout(cluster, limits, async (signal): Promise<SubscriptionType> => {
    const { kind } = await findLayout(cluster, topic, signal);
    const topicName = brokerTopicName(topic, kind === "partitioned" ? (partitions?.[0] ?? 0) : undefined);
    return kind === "none" ? "shared" : readType(topicName, signal).catch(() => "shared");
  });
  // Under its default name, an exclusive consumer would displace the application's.
  return { type, name: name ?? `${subscription}-${randomUuid()}` };
}
