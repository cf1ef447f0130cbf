import { ConsumerRequest_SubscriptionType as SubscriptionType } from "../../../gen/danube/danube_api_pb.ts";
import { hashModulo } from "../../lib/hash.ts";
import { createKeyMatcher } from "../../wire/key-filters.ts";
import type { BrokerFault } from "../types.ts";
import type { Consumer } from "./consumer.ts";

/**
 * Selects the consumer for a message key. Returns `undefined` if the message must wait for a consumer, or `"unmatched"`
 * if no consumer's filters match the key.
 */
export type ConsumerSelector = (key: string, consumers: readonly Consumer[]) => Consumer | undefined | "unmatched";

export function createConsumerSelector(
  type: SubscriptionType,
  keyRetentionMs: number,
  faults: ReadonlySet<BrokerFault>,
  isReliable = true,
): ConsumerSelector {
  switch (type) {
    case SubscriptionType.Shared:
      return createRoundRobinSelector(!faults.has("unread-stream-blocks-topic"));
    case SubscriptionType.KeyShared:
      return createKeySharedSelector(keyRetentionMs, isReliable && faults.has("key-shared-name-expires"));
    case SubscriptionType.Failover:
      return faults.has("standby-never-takes-over") ? selectFirst : createFailoverSelector();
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

/**
 * Assigns messages round-robin. If `preferAttached` is set, consumers without an open stream are skipped as long as any
 * consumer has an open stream.
 */
function createRoundRobinSelector(preferAttached: boolean): ConsumerSelector {
  let nextIndex = 0;
  return (_key, consumers) => {
    const active = consumers.filter((consumer) => consumer.isActive());
    const attached = preferAttached ? active.filter((consumer) => consumer.isAttached()) : [];
    const candidates = attached.length > 0 ? attached : active;
    return candidates[nextIndex++ % candidates.length];
  };
}

function createKeySharedSelector(keyRetentionMs: number, namesExpire: boolean): ConsumerSelector {
  return (key, consumers) => {
    const members = consumers.filter(
      (consumer) => (namesExpire ? consumer.maxDisconnectedMs() : consumer.disconnectedMs()) < keyRetentionMs,
    );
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
