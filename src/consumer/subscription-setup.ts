import { getSubscriptionFailurePolicy, listSubscriptions } from "../../gen/danube_admin/danube_admin_wire.ts";
import { askOwner, isUnavailableFeature, type NewFeature } from "../cluster/ask-owner.ts";
import { atOwner } from "../cluster/at-owner.ts";
import { directTarget, type Target } from "../cluster/connection-pool.ts";
import { recover } from "../cluster/recovery.ts";
import { namesAtBrokers } from "../cluster/topic-shape.ts";
import { withinTime } from "../cluster/within-time.ts";
import type { ClientContext } from "../context.ts";
import { closedError, DanubeError, isDanubeError } from "../errors.ts";
import { unlessAborted } from "../lib/single-flight.ts";
import { sleep } from "../lib/sleep.ts";
import { now } from "../lib/time.ts";
import { errorText } from "../lib/user-callbacks.ts";
import type { ProducedTopic } from "../producer/hooks.ts";
import type { ProducerSubscription, ResolvedProducerOptions } from "../producer/options.ts";
import { hasSubscription } from "../protocol/known-subscription.ts";
import { getsAll, type SubscriptionType } from "../protocol/subscription-type.ts";
import { hasStoredCursor, isListed } from "../protocol/topic-admin.ts";
import type { Ask } from "../wire/rpc.ts";
import { beginSubscription } from "./begin-subscription.ts";
import { judgeConsumer } from "./consumer-errors.ts";
import type { Subscribe } from "./subscription.ts";

// Implements the `subscriptions` option of `createProducer`.

export interface SubscriptionSetupContext extends ClientContext {
  readonly subscribe: Subscribe;
}

/**
 * Creates the error for a shared subscription on Danube versions before 0.10, which retain no messages while the
 * subscription has no consumer.
 */
export function keepsNothing(subscription: string): DanubeError {
  const message = `Danube versions before 0.10 do not retain messages for shared subscription ${subscription} while it has no consumer; use type "exclusive"`;
  return new DanubeError("UNSUPPORTED", message);
}

/** How long to wait for another producer that has just created the topic to create its subscriptions. */
const otherProducerMs = 2_000;
const pollMs = 100;
const lookup: NewFeature = { name: '"subscriptions"', instead: 'alternatively, pass "admin" to createProducer()' };

/**
 * Checks that the requested subscriptions can be created. Rejects if the client lacks permission to consume or the
 * brokers would retain no messages. Resolves with the subscriptions found on the seed broker. The result is empty
 * unless that broker serves the topic.
 */
export async function checkSubscriptionSupport(
  { cluster, closing }: SubscriptionSetupContext,
  { topic, subscriptions = [] }: ResolvedProducerOptions,
  signal: AbortSignal,
): Promise<ReadonlySet<string>> {
  if (closing.aborted) {
    throw closedError("the client");
  }
  const { seeds, brokers, backoff, events, attemptTimeoutMs: timeoutMs } = cluster;
  const probe = (name: string) =>
    recover(() => seeds.ask((url) => hasSubscription(brokers, directTarget(url), topic, name, { timeoutMs, signal })), {
      backoff,
      events,
      topic,
      signal,
      judge: (reason) => judgeConsumer("Subscribe", reason, topic),
    });
  const found = new Set<string>();
  await Promise.all(
    subscriptions.map(async ({ name, type = "shared" }) => {
      const exists = await probe(name);
      if (exists === undefined && !getsAll(type)) {
        throw keepsNothing(name);
      }
      if (exists) {
        found.add(name);
      }
    }),
  );
  return found;
}

/**
 * Creates missing subscriptions. Creating a subscription requires connecting a consumer, which could take messages from
 * a running consumer or lock it out. A subscription is therefore created only if the topic is new or the admin API
 * confirms that the subscription does not exist.
 */
export async function createMissingSubscriptions(
  { cluster, protocol, closing, subscribe }: SubscriptionSetupContext,
  { topic, subscriptions = [], admin, signal: userSignal }: ResolvedProducerOptions,
  { partitions, created, confirmed }: ProducedTopic,
  limitMs: number,
): Promise<void> {
  const { brokers, events, attemptTimeoutMs: timeoutMs } = cluster;
  const deadline = now() + limitMs;
  if (protocol.generation() === "0.4") {
    const message = "Danube versions before 0.5 do not retain messages for a subscription without a consumer";
    throw new DanubeError("UNSUPPORTED", message);
  }
  const names = namesAtBrokers(topic, partitions);

  /**
   * Checks whether the subscription is missing from a topic or partition. Resolves with `undefined` if the check is
   * inconclusive.
   */
  async function isMissing(name: string, subscription: string, signal: AbortSignal): Promise<boolean | undefined> {
    const ask = <T>(question: (target: Target) => Promise<T>) =>
      atOwner(cluster, {
        topic: name,
        signal,
        call: ({ target }) => question(target),
        judge: (reason, owner) => judgeConsumer(owner ? "Subscribe" : "TopicLookup", reason, name),
      });
    const isServed = () => ask((target) => hasSubscription(brokers, target, name, subscription, { timeoutMs, signal }));
    const isKept = async () => {
      const isKeptByOwner = await askOwner(cluster, lookup, name, signal, (ask) =>
        keepsMessages(ask, name, subscription),
      ).catch((error) => (isUnavailableFeature(error) ? undefined : Promise.reject(error)));
      if (isKeptByOwner !== undefined || !admin) {
        return isKeptByOwner;
      }
      return unlessAborted(admin.subscriptions.exists(name, subscription), signal).catch((error) => {
        events.warn("ADMIN_FAILED", `${name}: failed to look up subscription ${subscription}: ${errorText(error)}`);
        return undefined;
      });
    };

    let isThere = await isServed();
    if (isThere) {
      return false;
    }
    const isKnown = created.has(name) ? false : await isKept();
    if (isKnown !== undefined) {
      return !isKnown;
    }
    for (const until = now() + otherProducerMs; isThere === false && now() < until && !signal.aborted; ) {
      await sleep(pollMs, signal);
      isThere = await isServed();
    }
    return isThere ? false : undefined;
  }

  async function prepare({ name: subscription, type = "shared" }: ProducerSubscription): Promise<void> {
    const limits = { name: `createProducer for ${topic}`, timeoutMs: limitMs, closing, signal: userSignal };
    const answers = await withinTime(cluster, limits, (signal) =>
      Promise.all(names.map((name) => isMissing(name, subscription, signal))),
    );
    const missing = answers.flatMap((one, i) => (one ? [i] : []));
    if (answers.includes(undefined)) {
      events.warn("SUBSCRIPTION_MISSING", mayBeMissing(topic, subscription, type));
    }
    if (missing.length > 0) {
      const createTimeoutMs = Math.max(1, Math.ceil(deadline - now()));
      const options = { topic, subscription, type, createTimeoutMs, signal: userSignal };
      await beginSubscription({ subscribe }, partitions > 0 ? { ...options, partitions: missing } : options).catch(
        unlessHeld,
      );
    }
  }

  const isConfirmed = (name: string) => partitions === 0 && !created.has(topic) && confirmed.has(name);
  await Promise.all(subscriptions.filter(({ name }) => !isConfirmed(name)).map(prepare));
}

/**
 * Whether a cursor is stored for a subscription that the owner has not loaded. A subscription that has only a failure
 * policy retains no messages.
 */
async function keepsMessages(ask: Ask, topic: string, subscription: string): Promise<boolean> {
  const { subscriptions } = await ask(listSubscriptions, { name: topic });
  const listed = isListed(subscriptions, subscription);
  if (listed === undefined) {
    return (await ask(getSubscriptionFailurePolicy, { topic, subscription })).failurePolicy !== undefined;
  }
  return listed && hasStoredCursor(ask, topic, subscription);
}

function mayBeMissing(topic: string, subscription: string, type: SubscriptionType): string {
  const command = `danube subscriptions create ${topic} ${subscription}${type === "shared" ? "" : ` --type ${type}`}`;
  return `cannot verify that subscription ${subscription} exists on the existing topic ${topic}; no messages are retained for a missing subscription; to create the subscription, run \`${command}\` or pass "admin" to createProducer()`;
}

/** Ignores `EXCLUSIVE_CONSUMER`: another consumer is already connected, so the subscription exists. */
export function unlessHeld(error: unknown): void {
  if (!isDanubeError(error) || error.code !== "EXCLUSIVE_CONSUMER") {
    throw error;
  }
}
