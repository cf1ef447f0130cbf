// Any client may create a listed subscription, and does so from its entry. A consumer's own `type` and `from` would
// therefore apply only if it happened to start first.

import { parseTopic } from "../cluster/names/topic-name.ts";
import { describe } from "../lib/check.ts";
import { optionError } from "../lib/error-details.ts";
import type { SubscriptionType } from "../wire/subscription-type.ts";
import type { SubscriptionSpec } from "./ensure-subscription.ts";

/**
 * The key under which a definition's options keep its entries. A spread copies it. It is registered, because
 * frameworks bundle the package more than once.
 */
export const definitionKey: unique symbol = /* @__PURE__ */ Symbol.for("@danube-messaging/client/definition");

interface DefinedOptions {
  readonly topic: string;
  readonly [definitionKey]?: { readonly topic: string; readonly subscriptions: readonly SubscriptionSpec[] };
}

interface ConsumerOptions extends DefinedOptions {
  readonly subscription: string;
  readonly create?: { readonly subscriptions?: readonly SubscriptionSpec[] | undefined } | undefined;
}

/** Returns the entries of the definition that the options come from, unless they have been given another topic. */
export function definedSubscriptions({
  topic,
  [definitionKey]: definition,
}: DefinedOptions): readonly SubscriptionSpec[] {
  return definition && definition.topic === parseTopic(topic) ? definition.subscriptions : [];
}

/** Returns the entries of a consumer's subscription in its definition and in `create`, which is not yet validated. */
export function findOwnEntries(options: ConsumerOptions): SubscriptionSpec[] {
  const { subscription, create } = options;
  const listed = Array.isArray(create?.subscriptions) ? create.subscriptions : [];
  return [...definedSubscriptions(options), ...listed].filter((entry) => entry && entry.name === subscription);
}

/** Throws a `TypeError` if a consumer contradicts one of its entries. */
export function checkOwnEntries(entries: readonly SubscriptionSpec[], type: SubscriptionType, from: unknown): void {
  for (const entry of entries) {
    const problem = (expected: string, received: unknown) =>
      `must match the entry ${describe(entry.name)} in "subscriptions": expected "${expected}", received ${describe(received)}`;
    const { type: listedType = "shared", from: listedFrom = "next" } = entry;
    if (type !== listedType) {
      throw optionError("type", `${problem(listedType, type)}; set it in that entry`);
    }
    if (from !== listedFrom) {
      const fix = typeof from === "string" ? "set it in that entry" : "for a time or an offset, seek the subscription";
      throw optionError("from", `${problem(listedFrom, from)}; ${fix}`);
    }
  }
}
