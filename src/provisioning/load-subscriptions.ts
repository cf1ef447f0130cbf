// A topic's new owner loads a subscription at its first Subscribe. One that is loaded late skips the messages between the
// exported log and the broker's cache, and one that is loaded during the owner's first send skips that message
// (`late-subscription-skips-backlog`).

import { listSubscriptions } from "../../gen/danube_admin/danube_admin_wire.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { callOptionalAdmin } from "../cluster/operations/optional-admin.ts";
import { optionalTimeoutMs } from "../cluster/operations/optional-query.ts";
import { isRefusal } from "../cluster/operations/subscription-queries.ts";
import { listedNameOf } from "../cluster/operations/topic-admin.ts";
import type { Owner } from "../cluster/routing/ownership.ts";
import { now } from "../lib/time.ts";
import { sleep } from "../lib/timers.ts";
import type { SubscriptionSpec } from "./ensure-subscription.ts";
import { ensureSubscriptions } from "./ensure-subscriptions.ts";
import { isSubscriptionLoaded } from "./loaded-subscription.ts";
import { findStoredType } from "./stored-type.ts";

/**
 * How long consumers may take to load their subscription themselves. After a move, they arrive together with the
 * producers, and overlapping first Subscribe calls replace each other.
 */
const graceMs = 250;
/** The random addition to `graceMs`, which keeps several producers apart. */
const jitterMs = 100;
const minPollMs = 20;
/** A reply subscription is of no use without its requester, and those of crashed processes accumulate. */
const replySubscriptionPattern = /^requester-[\da-f-]{36}/;

export interface LoadOptions {
  /** The subscriptions that the producer lists. */
  readonly listed: readonly SubscriptionSpec[];
  /** Those of them that the producer has created or loaded before. Without a `type`, it has made them shared. */
  readonly ownSubscriptions: readonly string[];
  /** Whether the listed subscriptions have just been loaded. */
  readonly areListedLoaded: boolean;
  /** The result of ListSubscriptions, if the producer may call it. */
  readonly stored: readonly string[] | undefined;
  /** How long running consumers may need to return, or 0 if no message waits for them. */
  readonly consumerWaitMs: number;
  /** Whether the subscriptions are known to have no consumer, which could load them itself. */
  readonly isUnattended?: boolean;
  /** Called with the subscriptions that no consumer has loaded. */
  onUnattended?(names: readonly string[]): void;
}

/** Returns the names that the owner of a topic or partition lists, if the client may ask. Never rejects. */
export async function listStored(cluster: Cluster, topic: string, signal: AbortSignal): Promise<string[] | undefined> {
  return (await callOptionalAdmin(cluster, topic, listSubscriptions, { name: topic }, signal))?.subscriptions;
}

/** Returns the names of the listed and the stored subscriptions, and among them those that a producer looks after. */
export function selectSubscriptions({ listed, stored = [] }: Pick<LoadOptions, "listed" | "stored">): {
  names: string[];
  loadable: string[];
} {
  const listedNames = listed.map(({ name }) => name);
  const names = [...new Set([...listedNames, ...stored])];
  return {
    names,
    loadable: names.filter((name) => listedNames.includes(name) || !replySubscriptionPattern.test(name)),
  };
}

/**
 * Loads the subscriptions of a reliable topic or partition on its owner, each with its listed type, or else the one that
 * it had. Resolves with whether all subscriptions are known to be loaded.
 */
export async function loadSubscriptions(
  cluster: Cluster,
  owner: Owner,
  { listed, ownSubscriptions, stored, areListedLoaded, consumerWaitMs, isUnattended, onUnattended }: LoadOptions,
  signal: AbortSignal,
): Promise<boolean> {
  const { topic } = owner;
  const startedAt = now();
  const specs = new Map(listed.map((spec) => [spec.name, spec]));
  const { names, loadable } = selectSubscriptions({ listed, stored });

  async function findUnloaded(names: readonly string[]): Promise<string[]> {
    const isLoaded = (name: string) =>
      isSubscriptionLoaded(cluster, owner, name, signal).catch((reason) =>
        isRefusal(reason) ? Promise.reject(reason) : false,
      );
    const loaded = await Promise.all(names.map(isLoaded));
    return names.filter((_, i) => !loaded[i]);
  }

  /** Returns nothing for a subscription that a Subscribe could create, revive or give another type. */
  async function specify(name: string): Promise<SubscriptionSpec[]> {
    const spec = specs.get(name);
    if (!stored) {
      const type = spec?.type ?? (ownSubscriptions.includes(name) ? "shared" : undefined);
      return type ? [{ name, type }] : [];
    }
    const options = { timeoutMs: optionalTimeoutMs(), signal, trustsDefaultPolicy: true };
    const found = await findStoredType(cluster, owner, name, options);
    // The setup has created a listed subscription, so it exists for as long as brokers list it.
    const listedType = stored.includes(listedNameOf(name)) ? spec?.type : undefined;
    const isInconclusive = found === undefined || found === "missing" || found === "untyped";
    // The stored type may be that of a visitor, such as the official CLI.
    const type = isInconclusive ? listedType : (spec?.type ?? found);
    return type ? [{ name, type }] : [];
  }

  const specifyAll = async (names: readonly string[]) => (await Promise.all(names.map(specify))).flat();

  let unloaded = await findUnloaded(loadable.filter((name) => !areListedLoaded || !specs.has(name)));
  if (consumerWaitMs === 0 && (await specifyAll(unloaded)).length === 0) {
    return false;
  }
  // Without the list, messages wait for unknown consumers anyway.
  const waitMs = isUnattended ? 0 : Math.max(stored ? 0 : consumerWaitMs, graceMs + jitterMs * Math.random());
  while (unloaded.length > 0 && now() < startedAt + waitMs) {
    await sleep(Math.min(Math.max(minPollMs, (now() - startedAt) / 2), startedAt + waitMs - now()), signal);
    signal.throwIfAborted();
    unloaded = await findUnloaded(unloaded);
  }
  onUnattended?.(unloaded);
  // Queried last, because a subscription may have been deleted during the wait.
  const existing = await specifyAll(unloaded);
  await ensureSubscriptions(cluster, [topic], existing, { isNew: () => false, signal });
  return stored !== undefined && loadable.length === names.length && existing.length === unloaded.length;
}
