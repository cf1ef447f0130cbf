import { ConsumerRequest_SubscriptionType as SubscriptionType } from "../../../gen/danube/danube_api_pb.ts";
import { hashModulo } from "../../lib/hash.ts";
import { createKeyMatcher } from "../../wire/key-filters.ts";
import type { Consumer } from "./consumer.ts";

/**
 * Selects the consumer for a message key. Returns `undefined` if the message must wait for a consumer, or `"unmatched"`
 * if no consumer's filters match the key.
 */
export type ConsumerSelector = (key: string, consumers: readonly Consumer[]) => Consumer | undefined | "unmatched";

export function createConsumerSelector(type: SubscriptionType, keyRetentionMs: number): ConsumerSelector {
  switch (type) {
    case SubscriptionType.Shared:
      return createRoundRobinSelector();
    case SubscriptionType.KeyShared:
      return createKeySharedSelector(keyRetentionMs);
    case SubscriptionType.Failover:
      return createFailoverSelector();
    default:
      return selectFirst;
  }
}

const selectFirst: ConsumerSelector = (_key, [consumer]) => (consumer?.isActive() ? consumer : undefined);

function createFailoverSelector(): ConsumerSelector {
  let current: Consumer | undefined;
  return (_key, consumers) => {
    if (!current?.isActive()) {
      current = consumers.find((consumer) => consumer.isActive());
    }
    return current;
  };
}

function createRoundRobinSelector(): ConsumerSelector {
  let nextIndex = 0;
  return (_key, consumers) => {
    const active = consumers.filter((consumer) => consumer.isActive());
    return active[nextIndex++ % active.length];
  };
}

function createKeySharedSelector(keyRetentionMs: number): ConsumerSelector {
  return (key, consumers) => {
    const members = consumers.filter((consumer) => consumer.disconnectedMs() < keyRetentionMs);
    const candidates = members.filter(({ keyFilters }) => createKeyMatcher(keyFilters, { emulatesBroker: true })(key));
    if (candidates.length === 0) {
      return members.length > 0 ? "unmatched" : undefined;
    }
    // Uses rendezvous hashing, so that only a consumer's own keys are reassigned when it joins or leaves.
    const weight = ({ id }: Consumer) => hashModulo(`${key} ${id}`, 2 ** 32);
    const owner = candidates.reduce((best, consumer) => (weight(consumer) > weight(best) ? consumer : best));
    return owner.isActive() ? owner : undefined;
  };
}
