import {
  closeConsumer,
  ConsumerRequest_InitialPosition as InitialPosition,
  subscribe,
  ConsumerRequest_SubscriptionType as WireType,
} from "../../gen/danube/danube_api_wire.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { optionalTimeoutMs } from "../cluster/operations/optional-query.ts";
import { retryOnOwner } from "../cluster/operations/owner-retry.ts";
import type { Owner } from "../cluster/routing/ownership.ts";
import { topicNotFound } from "../errors.ts";
import { randomUuid } from "../lib/random-uuid.ts";
import { CallFailure } from "../transport/call-failure.ts";
import { type SubscriptionType, wireTypes } from "../wire/subscription-type.ts";
import { isSubscriptionLoaded } from "./loaded-subscription.ts";
import { runAlone } from "./run-alone.ts";
import { findStoredType } from "./stored-type.ts";
import { classifyConsumerError } from "./subscribe-errors.ts";

const maxCloseRetries = 2;

/** A subscription that a topic is to have. */
export interface SubscriptionSpec {
  readonly name: string;
  /** Default: the type that it had, or `"shared"`. */
  readonly type?: SubscriptionType | undefined;
  /** Where the subscription starts if it is new. Default: `"next"`. */
  readonly from?: "next" | "beginning" | undefined;
}

/**
 * Creates a subscription in one existing topic or partition, unless it has it. Needs only `Consume`. Resolves with
 * `false` if it has been left alone, and with `true` if it has been created or loaded. Retries until `signal` aborts,
 * and rejects with `DanubeError`.
 *
 * Only Subscribe creates a subscription, so a temporary consumer subscribes and closes without opening a stream. It
 * has a name of its own, and therefore never shares its ID with another consumer. It stays away from a loaded
 * subscription, where it would own keys, use up a consumer limit or lock an exclusive consumer out.
 *
 * @param queryTimeoutMs Limits the admin queries for the type of a subscription that is specified without one.
 */
export function ensureSubscription(
  cluster: Cluster,
  topic: string,
  { name: subscription, type, from = "next" }: SubscriptionSpec,
  signal: AbortSignal,
  queryTimeoutMs: number = optionalTimeoutMs(),
): Promise<boolean> {
  const { brokers, attemptTimeoutMs: timeoutMs } = cluster;
  const consumerName = `danube-js-${randomUuid()}`;
  const initialPosition = from === "beginning" ? InitialPosition.Earliest : InitialPosition.Latest;
  const classify = (reason: unknown) => classifyConsumerError("Subscribe", reason, topic);
  /** Set once the consumer may exist. A retry then has to subscribe again, because that returns its ID. */
  let subscriptionType: WireType | undefined;
  let closeFailures = 0;

  /** Resolves with `false` if a proxy refuses the call, or does not pass it on. */
  async function close({ target }: Owner, consumerId: bigint): Promise<boolean> {
    const limits = { timeoutMs: Math.min(timeoutMs, optionalTimeoutMs()), isOptional: true };
    try {
      await brokers.unary(target, closeConsumer, { consumerId }, limits);
      return true;
    } catch (reason) {
      if (classify(reason).action !== "fail" && ++closeFailures <= maxCloseRetries) {
        throw reason;
      }
      return false;
    }
  }

  /** Resolves with `undefined` if the subscription exists, and only one of its consumers can load it correctly. */
  async function chooseType(owner: Owner): Promise<WireType | undefined> {
    // After a restart or a move, the first consumer sets the type again.
    const chosen =
      type ?? (await findStoredType(cluster, owner, subscription, { timeoutMs: queryTimeoutMs, signal })) ?? "shared";
    if (chosen === "untyped" || chosen === "missing") {
      return chosen === "untyped" ? undefined : WireType.Shared;
    }
    // A consumer that cannot be closed stays for 30 s, and an exclusive subscription would reject every other one. A
    // failover subscription delivers in the same way, and ignores a consumer without a stream.
    return chosen === "exclusive" && !(await close(owner, 0n)) ? WireType.Failover : wireTypes[chosen];
  }

  /** Ignores `signal`, so that an abort cannot leave the consumer behind. */
  async function subscribeAndClose(owner: Owner, subscriptionType: WireType): Promise<void> {
    const request = { topicName: topic, subscription, subscriptionType, consumerName, initialPosition };
    const response = await brokers.unary(owner.target, subscribe, request, { timeoutMs }).catch((reason) => {
      // A consumer has created the subscription meanwhile.
      if (classify(reason).error.code !== "EXCLUSIVE_CONSUMER") {
        throw reason;
      }
    });
    if (response) {
      await close(owner, response.consumerId);
    }
  }

  async function create(owner: Owner): Promise<void> {
    subscriptionType ??= await chooseType(owner);
    signal.throwIfAborted();
    if (subscriptionType !== undefined) {
      await subscribeAndClose(owner, subscriptionType);
    }
  }

  async function call(owner: Owner): Promise<boolean> {
    if (!owner.assigned) {
      const { kind } = await cluster.queryLayout(topic, signal);
      throw kind === "none" ? topicNotFound(topic) : new CallFailure("refused", `no broker currently serves ${topic}`);
    }
    while (subscriptionType !== undefined || !(await isSubscriptionLoaded(cluster, owner, subscription, signal))) {
      if (await runAlone(cluster, `${topic} ${subscription}`, signal, () => create(owner))) {
        return subscriptionType !== undefined;
      }
    }
    return false;
  }

  return retryOnOwner(cluster, {
    topic,
    signal,
    needsLookup: true,
    call,
    classify: (reason, owner) => (owner ? classify(reason) : classifyConsumerError("TopicLookup", reason, topic)),
  });
}
