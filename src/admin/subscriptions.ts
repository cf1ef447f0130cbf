import {
  SubscriptionBackoffStrategy as Backoff,
  SubscriptionPoisonPolicy as Poison,
  type SubscriptionFailurePolicy,
  TopicAdmin,
} from "../../gen/danube_admin/danube_admin_pb.ts";
import { DanubeError } from "../errors.ts";
import { checkInteger, checkNonEmptyString, checkOneOf, checkOptions } from "../lib/check.ts";
import { optionError } from "../lib/error-details.ts";
import { forgetSubscription } from "../protocol/subscription-epochs.ts";
import type { Plain } from "../wire/message.ts";
import type { AdminSubscriptions, FailurePolicy } from "./admin.ts";
import { adminAddressOf } from "./admin-address.ts";
import { registeredBrokers } from "./brokers.ts";
import type { AdminCalls } from "./calls.ts";
import { has } from "./errors.ts";
import { checkName, findTopic, subscriptionsOf, type TopicPart } from "./find-topics.ts";
import { createSubscriptionMoves } from "./stored-messages.ts";

const {
  explainConsumerStall,
  getSubscriptionFailurePolicy,
  listSubscriptions,
  setSubscriptionFailurePolicy,
  unsubscribe,
} = TopicAdmin.method;

export function createAdminSubscriptions(calls: AdminCalls): AdminSubscriptions {
  const { call } = calls;

  /**
   * Deletes a subscription from one topic or partition. Only the topic's owner can do this, and other brokers respond
   * with an "active consumers" error. After that error, the call is retried on every broker.
   */
  async function unsubscribeFrom(topic: string, subscription: string): Promise<void> {
    const ask = (url?: string) => call(unsubscribe, { topic, subscription }, `${subscription} on ${topic}`, url);
    try {
      await ask();
    } catch (error) {
      if (!has(error, "EXCLUSIVE_CONSUMER")) {
        throw error;
      }
      const brokers = await registeredBrokers(calls).catch((reason) => {
        throw has(reason, "PERMISSION_DENIED") ? mayBeElsewhere(error) : reason;
      });
      const others = brokers.length > 1 ? brokers : [];
      // Only the owner can succeed, so there is no need to wait for a broker that is down.
      await Promise.any(others.map(async (one) => ask(await calls.urlOf(adminAddressOf(one))))).catch(
        ({ errors }: AggregateError) => {
          throw errors.find((reason) => !has(reason, "EXCLUSIVE_CONSUMER")) ?? error;
        },
      );
    }
  }

  async function policyOf(topic: string, subscription: string): Promise<SubscriptionFailurePolicy | undefined> {
    return (await call(getSubscriptionFailurePolicy, { topic, subscription }, topic)).failurePolicy;
  }

  /**
   * Brokers truncate subscription names at the first slash when listing them. On a reliable topic, the failure policy
   * shows whether such a subscription exists. On a non-reliable topic, only the truncated name does.
   */
  async function mayHaveSubscription({ topic, dispatch }: TopicPart, subscription: string): Promise<boolean> {
    const [listedName] = subscription.split("/");
    if (listedName !== subscription && dispatch !== "non-reliable") {
      return (await policyOf(topic, subscription)) !== undefined;
    }
    return (await subscriptionsOf(calls, [{ topic }])).some((name) => name === listedName);
  }

  async function isKeptBy(topic: string, subscription: string): Promise<boolean> {
    const { subscriptions } = await call(listSubscriptions, { name: topic }, topic);
    const hasPolicy = async () => (await policyOf(topic, subscription)) !== undefined;
    if (subscription.includes("/")) {
      return hasPolicy();
    }
    const times = subscriptions.filter((one) => one === subscription).length;
    if (times !== 1) {
      return times > 1;
    }
    // Danube 0.10 to 0.16 list a subscription once per stored record. A single entry may be just its failure policy.
    const listsOnce = await call(explainConsumerStall, { topic, subscription }, topic).then(
      () => true,
      falseIfUnsupported,
    );
    return listsOnce || !(await hasPolicy().catch(falseIfUnsupported));
  }

  return {
    ...createSubscriptionMoves(calls),

    async list(topic) {
      checkName(topic);
      const own = await subscriptionsOf(calls, [{ topic }]);
      return own.length > 0 ? own : subscriptionsOf(calls, await findTopic(calls, topic));
    },

    async exists(topic, subscription) {
      checkName(topic);
      checkNonEmptyString("subscription", subscription);
      if (await isKeptBy(topic, subscription)) {
        return true;
      }
      const parts = await findTopic(calls, topic);
      const kept = await Promise.all(parts.map((part) => isKeptBy(part.topic, subscription)));
      return kept.every(Boolean);
    },

    async unsubscribe(topic, subscription) {
      checkName(topic);
      checkNonEmptyString("subscription", subscription);
      let found = false;
      const isOn = (part: TopicPart) => mayHaveSubscription(part, subscription);
      for (const part of (await isOn({ topic })) ? [{ topic }] : await findTopic(calls, topic)) {
        if (await isOn(part)) {
          await unsubscribeFrom(part.topic, subscription);
          forgetSubscription(part.topic, subscription);
          found = true;
        }
      }
      return found;
    },

    async failurePolicy(topic, subscription) {
      checkName(topic);
      checkNonEmptyString("subscription", subscription);
      // All partitions have the same policy, unless it was set per partition.
      const policy =
        (await policyOf(topic, subscription)) ??
        (await policyOf((await findTopic(calls, topic))[0]?.topic ?? topic, subscription));
      return policy && fromWire(policy);
    },

    async setFailurePolicy(topic, subscription, policy) {
      checkName(topic);
      checkNonEmptyString("subscription", subscription);
      const failurePolicy = toWire(checkedPolicy(policy));
      const set = (name: string) =>
        call(setSubscriptionFailurePolicy, { topic: name, subscription, failurePolicy }, name);
      try {
        await set(topic);
      } catch (error) {
        // Brokers return the same error for a missing topic, and for the base name of a partitioned one.
        const parts = has(error, "DISPATCH_MISMATCH") ? await findTopic(calls, topic) : [];
        if (parts.length === 0 || parts[0]?.topic === topic) {
          throw error;
        }
        for (const part of parts) {
          await set(part.topic);
        }
      }
    },
  };
}

function falseIfUnsupported(error: unknown): false {
  if (!has(error, "UNSUPPORTED")) {
    throw error;
  }
  return false;
}

function mayBeElsewhere({ code, message, cause, retryable }: DanubeError): DanubeError {
  const why = "another broker may own the topic, but finding it requires the ManageBroker permission";
  return new DanubeError(code, `${message}; ${why}`, { cause, retryable });
}

const backoffs = { fixed: Backoff.Fixed, exponential: Backoff.Exponential } as const;
const poisons = { block: Poison.Block, drop: Poison.Drop, "dead-letter": Poison.DeadLetter } as const;

/** The brokers' default failure policy. */
const defaults: FailurePolicy = {
  ackTimeoutMs: 30_000,
  maxRedeliveryCount: 5,
  baseRedeliveryDelayMs: 1_000,
  maxRedeliveryDelayMs: 60_000,
  backoffStrategy: "exponential",
  poisonPolicy: "block",
  deadLetterTopic: undefined,
};

function checkedPolicy(given: Partial<FailurePolicy>): FailurePolicy {
  checkOptions("the failure policy", given, Object.keys(defaults));
  const set = Object.entries(given).filter(([, value]) => value !== undefined);
  const policy: FailurePolicy = { ...defaults, ...Object.fromEntries(set) };
  checkInteger("ackTimeoutMs", policy.ackTimeoutMs, 1);
  checkInteger("maxRedeliveryCount", policy.maxRedeliveryCount, 0, 0xffff_ffff);
  checkInteger("baseRedeliveryDelayMs", policy.baseRedeliveryDelayMs, 0);
  checkInteger("maxRedeliveryDelayMs", policy.maxRedeliveryDelayMs, 0);
  checkOneOf("backoffStrategy", policy.backoffStrategy, Object.keys(backoffs));
  checkOneOf("poisonPolicy", policy.poisonPolicy, Object.keys(poisons));
  if ((policy.poisonPolicy === "dead-letter") !== (policy.deadLetterTopic !== undefined)) {
    throw optionError("deadLetterTopic", 'must be set if and only if "poisonPolicy" is "dead-letter"', "poisonPolicy");
  }
  if (policy.deadLetterTopic !== undefined) {
    checkName(policy.deadLetterTopic);
  }
  return policy;
}

function toWire(policy: FailurePolicy): Omit<Plain<SubscriptionFailurePolicy>, "deadLetterTopic"> {
  const { ackTimeoutMs, maxRedeliveryCount, baseRedeliveryDelayMs, maxRedeliveryDelayMs, deadLetterTopic } = policy;
  return {
    ackTimeoutMs: BigInt(ackTimeoutMs),
    maxRedeliveryCount,
    baseRedeliveryDelayMs: BigInt(baseRedeliveryDelayMs),
    maxRedeliveryDelayMs: BigInt(maxRedeliveryDelayMs),
    backoffStrategy: backoffs[policy.backoffStrategy],
    poisonPolicy: poisons[policy.poisonPolicy],
    ...(deadLetterTopic !== undefined && { deadLetterTopic }),
  };
}

function fromWire(policy: SubscriptionFailurePolicy): FailurePolicy {
  const { maxRedeliveryCount, deadLetterTopic, backoffStrategy, poisonPolicy } = policy;
  return {
    ackTimeoutMs: Number(policy.ackTimeoutMs),
    maxRedeliveryCount,
    baseRedeliveryDelayMs: Number(policy.baseRedeliveryDelayMs),
    maxRedeliveryDelayMs: Number(policy.maxRedeliveryDelayMs),
    backoffStrategy: backoffStrategy === Backoff.Fixed ? "fixed" : "exponential",
    poisonPolicy: poisonPolicy === Poison.Drop ? "drop" : poisonPolicy === Poison.DeadLetter ? "dead-letter" : "block",
    deadLetterTopic,
  };
}
