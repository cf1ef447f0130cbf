import { topicLookup } from "../../../gen/danube/danube_api_wire.ts";
import type { Admin } from "../../admin/admin.ts";
import { selectPartitions, topicPropagationMs } from "../../admin/find-topics.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { directTarget } from "../../cluster/connections/connection-pool.ts";
import { namespaceOf } from "../../cluster/names/topic-name.ts";
import { listNames } from "../../cluster/topics/partition-layout.ts";
import { toPrintable } from "../../lib/safe-text.ts";
import { sleep } from "../../lib/timers.ts";

// The client port reports no ID of its cluster, and one cluster can have any number of addresses. The configured URLs
// therefore prove nothing. Both ports read the same metadata, so only answers that contradict each other do.

/**
 * Describes a fact about `topic` on which the admin API and the brokers disagree. Resolves with `undefined` if there is
 * none, or if a query fails, as it does for a token without the permission.
 */
export async function findContradiction(admin: Admin, cluster: Cluster, topic: string): Promise<string | undefined> {
  const compare = () => compareTopic(admin, cluster, topic).catch(() => undefined);
  const contradiction = await compare();
  if (contradiction === undefined) {
    return undefined;
  }
  // Brokers of one cluster disagree while a change propagates.
  await sleep(2 * topicPropagationMs);
  return (await compare()) === contradiction ? contradiction : undefined;
}

async function compareTopic(admin: Admin, cluster: Cluster, topic: string): Promise<string | undefined> {
  const topics = await admin.topics.list({ namespace: namespaceOf(topic) }).catch(() => undefined);
  // A topic that the command has yet to create reveals nothing, but any other one does.
  for (const name of new Set([topic, topics?.[0]?.topic ?? topic])) {
    const served = await listPartitions(cluster, name);
    const listed = topics ? selectPartitions(name, topics).map((part) => part.topic) : served;
    const disputed = [...served, ...listed].find((part) => served.includes(part) !== listed.includes(part));
    if (disputed !== undefined) {
      return `only the ${served.includes(disputed) ? "broker" : "admin API"} knows ${toPrintable(disputed)}`;
    }
    if (served[0] !== undefined) {
      return compareOwner(admin, cluster, served[0]);
    }
  }
  return undefined;
}

/** Lists the topic itself or its partitions, as the client port reports them. */
async function listPartitions(cluster: Cluster, topic: string): Promise<string[]> {
  const parts = (await listNames(cluster, topic, cluster.closed)).map((name) => ({ topic: name }));
  return selectPartitions(topic, parts).map((part) => part.topic);
}

/** Compares advertised addresses, which are the same through every port forward, proxy and host name. */
async function compareOwner(
  admin: Admin,
  { seeds, brokers, attemptTimeoutMs: timeoutMs, closed: signal }: Cluster,
  topic: string,
): Promise<string | undefined> {
  const [{ brokerUrl, connectUrl }, members] = await Promise.all([
    seeds.query((url) => brokers.unary(directTarget(url), topicLookup, { topic }, { timeoutMs, signal })),
    admin.brokers.list(),
  ]);
  // Danube 0.7.2 and earlier send no `brokerUrl`, and may answer with the address that they listen on.
  const isComparable = brokerUrl !== "" && members.length > 0;
  return isComparable && !members.some(({ url }) => url === brokerUrl || url === connectUrl)
    ? `the admin API does not list ${toPrintable(brokerUrl)}, which serves ${topic}`
    : undefined;
}
