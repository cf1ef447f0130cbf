import {
  closeConsumer,
  ConsumerRequest_InitialPosition as InitialPosition,
  subscribe,
  ConsumerRequest_SubscriptionType as WireType,
} from "../../gen/danube/danube_api_wire.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { retryOnOwner } from "../cluster/operations/owner-retry.ts";
import type { Owner } from "../cluster/routing/ownership.ts";
import { unlessAborted } from "../lib/abort.ts";
import { randomUuid } from "../lib/random-uuid.ts";
import { CallFailure } from "../transport/call-failure.ts";
import { type SubscriptionType, wireTypes } from "../wire/subscription-type.ts";
import { isSubscriptionLoaded } from "./loaded-subscription.ts";
import { classifyConsumerError } from "./subscribe-errors.ts";

/** A subscription that a topic is to have. */
export interface SubscriptionSpec {
  readonly name: string;
  /** Default: `"shared"`. */
  readonly type?: SubscriptionType | undefined;
  /** Where the subscription starts if it is new. Default: `"next"`. */
  readonly from?: "next" | "beginning" | undefined;
}

/**
 * Creates a subscription in one existing topic or partition, unless it has it. Needs only `Consume`. Retries until
 * `signal` aborts, and rejects with `DanubeError`.
 *
 * Only Subscribe creates a subscription, so a temporary consumer subscribes and closes without opening a stream. It
 * has a name of its own, and therefore never shares its ID with another consumer. It stays away from a loaded
 * subscription, where it would own keys, use up a consumer limit or lock an exclusive consumer out.
 */
export function ensureSubscription(
  cluster: Cluster,
  topic: string,
  { name: subscription, type = "shared", from = "next" }: SubscriptionSpec,
  signal: AbortSignal,
): Promise<void> {
  const { brokers, topicCreations, attemptTimeoutMs: timeoutMs } = cluster;
  const consumerName = `danube-js-${randomUuid()}`;
  const initialPosition = from === "beginning" ? InitialPosition.Earliest : InitialPosition.Latest;
  const classify = (reason: unknown) => classifyConsumerError("Subscribe", reason, topic);
  /** Set once the consumer may exist. A retry then has to subscribe again, because that returns its ID. */
  let subscriptionType: WireType | undefined;

  /** Resolves with `false` if a proxy refuses the call. */
  function close({ target }: Owner, consumerId: bigint, limit?: AbortSignal): Promise<boolean> {
    return brokers.unary(target, closeConsumer, { consumerId }, { timeoutMs, signal: limit }).then(
      () => true,
      (reason) => (classify(reason).action === "fail" && !limit?.aborted ? false : Promise.reject(reason)),
    );
  }

  /**
   * A consumer that cannot be closed stays for 30 s, and an exclusive subscription would reject every other one. A
   * failover subscription delivers in the same way, and ignores a consumer without a stream.
   */
  async function chooseType(owner: Owner): Promise<WireType> {
    const isExclusive = wireTypes[type] === WireType.Exclusive;
    return isExclusive && !(await close(owner, 0n, signal)) ? WireType.Failover : wireTypes[type];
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

  /** Resolves with `false` if it had to wait for another Subscribe, which has probably loaded the subscription. */
  function tryCreate(owner: Owner): Promise<boolean> {
    let hasWaited = false;
    const result = topicCreations.lock(`${topic} ${subscription}`, signal, async () => {
      if (hasWaited) {
        return false;
      }
      subscriptionType ??= await chooseType(owner);
      signal.throwIfAborted();
      await subscribeAndClose(owner, subscriptionType);
      return true;
    });
    hasWaited = true;
    brokers.keepOpenUntil(result);
    return unlessAborted(result, signal);
  }

  async function call(owner: Owner): Promise<void> {
    if (!owner.assigned) {
      throw new CallFailure("refused", `no broker currently serves ${topic}`);
    }
    const exists = async () =>
      subscriptionType === undefined && (await isSubscriptionLoaded(cluster, owner, subscription, signal));
    let isDone = false;
    while (!isDone) {
      signal.throwIfAborted();
      isDone = (await exists()) || (await tryCreate(owner));
    }
  }

  return retryOnOwner(cluster, {
    topic,
    signal,
    call,
    classify: (reason, owner) => (owner ? classify(reason) : classifyConsumerError("TopicLookup", reason, topic)),
  });
}
