import { ConsumerRequest_SubscriptionType as SubscriptionType } from "../../../gen/danube/danube_api_pb.ts";
import { utf8 } from "../../lib/bytes.ts";
import { hashModulo } from "../../producer/routing.ts";
import type { BrokerFault } from "../types.ts";
import type { Consumer } from "./consumer.ts";

/**
 * Selects the consumer for a message key. Returns `undefined` if the message must wait for a consumer, or `"unmatched"`
 * if no consumer's filters match the key.
 */
export type Assign = (key: string, consumers: readonly Consumer[]) => Consumer | undefined | "unmatched";

export function assignment(type: SubscriptionType, keepKeysMs: number, faults: ReadonlySet<BrokerFault>): Assign {
  switch (type) {
    case SubscriptionType.Shared:
      return inTurn(!faults.has("unread-stream-blocks-topic"));
    case SubscriptionType.KeyShared:
      return byKey(keepKeysMs, faults.has("key-shared-name-expires"));
    case SubscriptionType.Failover:
      return faults.has("standby-never-takes-over") ? first : oneAtATime();
    default:
      return first;
  }
}

const first: Assign = (_key, [consumer]) => (consumer?.isActive() ? consumer : undefined);

function oneAtATime(): Assign {
  let current: Consumer | undefined;
  return (_key, consumers) => {
    if (!current?.isActive()) {
      current = consumers.find((consumer) => consumer.isActive());
    }
    return current;
  };
}

/**
 * Assigns messages round-robin. If `attachedFirst` is set, consumers without an open stream are skipped as long as any
 * consumer has an open stream.
 */
function inTurn(attachedFirst: boolean): Assign {
  let turn = 0;
  return (_key, consumers) => {
    const active = consumers.filter((consumer) => consumer.isActive());
    const attached = attachedFirst ? active.filter((consumer) => consumer.isAttached()) : [];
    const candidates = attached.length > 0 ? attached : active;
    return candidates[turn++ % candidates.length];
  };
}

function byKey(keepKeysMs: number, namesExpire: boolean): Assign {
  return (key, consumers) => {
    const present = consumers.filter(
      (consumer) => (namesExpire ? consumer.longestAwayMs() : consumer.awayMs()) < keepKeysMs,
    );
    const willing = present.filter(({ keyFilters }) => keyFilters.length === 0 || keyFilters.some(matches(key)));
    if (willing.length === 0) {
      return present.length > 0 ? "unmatched" : undefined;
    }
    // Uses rendezvous hashing, so that only a consumer's own keys are reassigned when it joins or leaves.
    const weight = ({ id }: Consumer) => hashModulo(`${key} ${id}`, 2 ** 32);
    const owner = willing.reduce((best, consumer) => (weight(consumer) > weight(best) ? consumer : best));
    return owner.isActive() ? owner : undefined;
  };
}

/** Returns a predicate that tests a pattern against `key`. `*` matches any string, and `?` matches one byte. */
function matches(key: string): (pattern: string) => boolean {
  const bytes = (text: string) => String.fromCharCode(...utf8.encode(text));
  return (pattern) => {
    const literal = bytes(pattern).replace(/[\\^$.|+()[\]{}]/g, "\\$&");
    return new RegExp(`^${literal.replaceAll("*", ".*").replaceAll("?", ".")}$`, "s").test(bytes(key));
  };
}
