import {
  getSubscriptionFailurePolicy,
  listSubscriptions,
  seekSubscription,
  setSubscriptionFailurePolicy,
} from "../../gen/danube_admin/danube_admin_wire.ts";
import { askOwner, type NewFeature } from "../cluster/ask-owner.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { namesAtBrokers } from "../cluster/topic-shape.ts";
import { unlessAborted } from "../lib/single-flight.ts";
import type { ResolvedProducerOptions } from "./options.ts";
import type { TopicProducers } from "./topic-producers.ts";

// Each partition is a separate topic. A new partition has no subscriptions, so it retains no messages until consumers
// discover it.

const feature: NewFeature = {
  name: "copying subscriptions",
  instead:
    'list the subscriptions in the "subscriptions" option and pass "admin" to verify the list, or restart their consumers before sending',
};

/**
 * Copies the subscriptions of the existing partitions to the partitions that the `grow` option has added. Emits a
 * warning if the subscriptions cannot be copied.
 */
export async function extendSubscriptions(
  cluster: Cluster,
  options: ResolvedProducerOptions,
  { partitions, all }: TopicProducers,
  existing: number,
  signal: AbortSignal,
): Promise<void> {
  const { topic } = options;
  const names = namesAtBrokers(topic, partitions);
  const warn = (who: string, why: string) =>
    cluster.events.warn(
      "SUBSCRIPTION_MISSING",
      `${topic} grew from ${existing} to ${partitions} partitions, and ${who} may miss messages sent to the new partitions: ${why}`,
      { options: ["subscriptions"] },
    );
  if (all[0]?.dispatch() !== "reliable") {
    return warn(
      "running consumers",
      "consumers take up to a minute to discover new partitions, and non-reliable topics do not store messages",
    );
  }
  try {
    const doubtful = await copySubscriptions(cluster, names.slice(0, existing), names.slice(existing), signal);
    for (const name of doubtful) {
      warn(`subscriptions named ${name}/…`, `brokers truncate listed names at the first slash; ${feature.instead}`);
    }
  } catch (error) {
    const others = await otherSubscriptions(options, signal);
    if (others?.length !== 0) {
      const unknown = options.subscriptions?.length ? "any other subscription" : "its subscriptions";
      warn(others ? `the subscriptions ${others.join(", ")}` : unknown, (error as Error).message);
    }
  }
}

/**
 * Creates a cursor for each subscription at the start of the new partitions. The cursor is created with a seek, which
 * leaves the subscription type unset. Subscribing would require the type, which brokers do not report.
 *
 * Returns the subscription names that brokers may have truncated at a slash.
 */
async function copySubscriptions(
  cluster: Cluster,
  existing: readonly string[],
  added: readonly string[],
  signal: AbortSignal,
): Promise<string[]> {
  const listOf = (name: string) =>
    askOwner(cluster, feature, name, signal, async (ask) => (await ask(listSubscriptions, { name })).subscriptions);
  const [before, present] = await Promise.all([Promise.all(existing.map(listOf)), Promise.all(added.map(listOf))]);
  const doubtful: string[] = [];

  async function copy(subscription: string): Promise<void> {
    const source = existing[before.findIndex((listed) => listed.includes(subscription))] as string;
    const { failurePolicy } = await askOwner(cluster, feature, source, signal, (ask) =>
      ask(getSubscriptionFailurePolicy, { topic: source, subscription }),
    );
    if (!failurePolicy) {
      doubtful.push(subscription);
    }
    const missing = added.filter((_, i) => !present[i]?.includes(subscription));
    await Promise.all(
      missing.map((topic) =>
        askOwner(cluster, feature, topic, signal, async (ask) => {
          // Do not copy a per-partition dead-letter topic: the intent has already set one up for the new partition.
          if (failurePolicy && !failurePolicy.deadLetterTopic?.startsWith(source)) {
            await ask(setSubscriptionFailurePolicy, { topic, subscription, failurePolicy });
          }
          await ask(seekSubscription, { topic, subscription, toOffset: 0n });
        }),
      ),
    );
  }

  await Promise.all([...new Set(before.flat())].map(copy));
  return doubtful;
}

/**
 * Lists the topic's subscriptions that are missing from the `subscriptions` option. Returns `undefined` if the topic's
 * subscriptions cannot be listed.
 */
async function otherSubscriptions(
  { topic, admin, subscriptions = [] }: ResolvedProducerOptions,
  signal: AbortSignal,
): Promise<string[] | undefined> {
  const listed = admin && (await unlessAborted(admin.subscriptions.list(topic), signal).catch(() => undefined));
  return listed?.filter((one) => !subscriptions.some(({ name }) => name === one));
}
