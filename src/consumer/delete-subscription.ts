import { unsubscribe } from "../../gen/danube_admin/danube_admin_wire.ts";
import type { Admin } from "../admin/admin.ts";
import { askOwner, type NewFeature } from "../cluster/ask-owner.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { unlessAborted } from "../lib/single-flight.ts";
import { sleep } from "../lib/sleep.ts";
import { timeLimit } from "../lib/time-limit.ts";

const feature: NewFeature = { name: "deleting it", instead: 'subscribe() also takes "admin" for that' };
const limitMs = 2_000;
/** Brokers delete a subscription only after they have noticed that its consumer is gone. */
const goneMs = 50;

type Named = { topic: string; subscription: string; admin?: Admin | undefined };
type Parts = readonly { topic: string }[];

/** Deletes a subscription whose consumer was closed. Gives the first failure, if there is one. */
export async function deleteSubscription(
  cluster: Cluster,
  { subscription, admin }: Named,
  parts: Parts,
): Promise<Error | undefined> {
  const { signal, end } = timeLimit(limitMs);
  await sleep(goneMs);
  const results = await Promise.allSettled(
    parts.map(({ topic }) =>
      askOwner<unknown>(cluster, feature, topic, signal, (ask) =>
        admin
          ? unlessAborted(admin.subscriptions.unsubscribe(topic, subscription), signal)
          : ask(unsubscribe, { topic, subscription }),
      ),
    ),
  );
  end();
  return results.find((one) => one.status === "rejected")?.reason;
}

/** See `SubscribeOptions.temporary`. */
export async function deleteTemporary(cluster: Cluster, named: Named, parts: Parts): Promise<void> {
  const failure = await deleteSubscription(cluster, named, parts);
  if (failure) {
    const how = `\`danube subscriptions unsubscribe ${named.topic} ${named.subscription}\` deletes it`;
    cluster.events.warn(
      "SUBSCRIPTION_LEFT",
      `a temporary subscription stays on the broker (${failure.message}): ${how}`,
    );
  }
}
