// The first Subscribe after a load sets a subscription's type, and brokers accept later consumers of any type. They do
// not report the loaded type, only that of the latest new consumer. The two differ after a visit with another type.

import { getSubscriptionFailurePolicy } from "../../gen/danube_admin/danube_admin_wire.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { createOptionalInvoker, type OwnerInvoker } from "../cluster/operations/optional-admin.ts";
import { DanubeError } from "../errors.ts";
import { sleep } from "../lib/timers.ts";
import { type SubscriptionType, subscriptionTypes, wireTypes } from "../wire/subscription-type.ts";
import { createCursorCalls, endOf } from "./cursors/cursor-calls.ts";
import { isSubscriptionLoaded } from "./loaded-subscription.ts";
import { type BacklogStart, typeChangeProcedure } from "./type-change.ts";

/** How long a broker may take to store the type of a subscription that another replica has just loaded. */
const storeTypeMs = 1_000;

interface Expectation {
  readonly topic: string;
  readonly subscription: string;
  readonly type: SubscriptionType;
  /** Calls the owners through the `admin` option. Default: the messaging connection. */
  readonly admin: OwnerInvoker | undefined;
  /** The timeout for reading the type. */
  readonly timeoutMs?: number;
}

interface Conflict {
  readonly topicName: string;
  readonly type: SubscriptionType;
  readonly isReliable: boolean;
}

/** Rejects if a consumer relies on its type for the order of messages, and would get another one. */
export async function checkLoadedType(
  cluster: Cluster,
  names: readonly string[],
  expected: Expectation,
  signal: AbortSignal,
): Promise<void> {
  if (expected.type === "key-shared" || expected.type === "failover") {
    const conflict = await describeTypeConflict(cluster, names, expected, signal);
    if (conflict) {
      throw new DanubeError("TOPIC_CONFLICT", conflict);
    }
  }
}

/**
 * Describes the problem and its fix if the subscription is loaded with another type in one of the topics or partitions
 * `names`. Writes nothing, and never rejects: a failed query is no evidence.
 */
export async function describeTypeConflict(
  cluster: Cluster,
  names: readonly string[],
  expected: Expectation,
  signal: AbortSignal,
): Promise<string | undefined> {
  const found = await Promise.all(names.map((name) => findConflict(cluster, name, expected, signal).catch(() => {})));
  const conflicts = found.filter((conflict) => conflict !== undefined);
  const [first] = conflicts;
  if (!first) {
    return undefined;
  }
  const { topic, subscription, type } = expected;
  const locate = ({ topicName }: Conflict) => findPosition(cluster, topicName, expected, signal);
  const positions = first.isReliable ? await Promise.all(conflicts.map(locate)).catch(() => undefined) : "non-reliable";
  const problem = `subscription ${subscription} of ${topic} must be ${type}, but was last joined as ${first.type}`;
  return `${problem}; ${typeChangeProcedure(topic, subscription, positions)}`;
}

async function findConflict(
  cluster: Cluster,
  topicName: string,
  { subscription, type: expected, admin, timeoutMs }: Expectation,
  signal: AbortSignal,
): Promise<Conflict | undefined> {
  const invoke = createOptionalInvoker(cluster, topicName, { admin, timeoutMs, signal });

  async function readOtherType(): Promise<Conflict | undefined> {
    const record = await invoke(getSubscriptionFailurePolicy, { topic: topicName, subscription });
    const type = subscriptionTypes.find((type) => wireTypes[type] === record.subscriptionType) ?? expected;
    // Exclusive reads like no type at all, and `ensureSubscription` may create an exclusive subscription as failover.
    const matches = type === expected || type === "exclusive" || (type === "failover" && expected === "exclusive");
    return matches ? undefined : { topicName, type, isReliable: record.failurePolicy !== undefined };
  }

  const owner = await cluster.ownership.owner(topicName, signal);
  if (!(await readOtherType()) || !(await isSubscriptionLoaded(cluster, owner, subscription, signal))) {
    return undefined;
  }
  await sleep(storeTypeMs, signal);
  return readOtherType();
}

/** Rejects if the broker does not report the position. */
async function findPosition(
  cluster: Cluster,
  topicName: string,
  { subscription, admin }: Expectation,
  signal: AbortSignal,
): Promise<BacklogStart> {
  const calls = createCursorCalls(cluster, topicName, admin, signal);
  // The end is read first, so that a concurrent send makes the cursor too low, and never too high.
  const [range, exported] = await Promise.all([calls.range(), calls.exported()]);
  const diagnosis = await calls.diagnose(subscription);
  const end = range && endOf(range, exported);
  if (end === undefined || !diagnosis || diagnosis.status === "unknown") {
    throw new DanubeError("UNAVAILABLE", `the position of subscription ${subscription} of ${topicName} is unknown`);
  }
  return { topicName, cursor: Math.max(0, end - diagnosis.backlog), backlog: diagnosis.backlog };
}
