import type { Admin } from "../admin/admin.ts";
import { awaitAdmin } from "../cluster/operations/optional-query.ts";
import type { EventLog } from "../events.ts";
import { errorText } from "../lib/user-callbacks.ts";
import type { ResolvedSubscribeOptions } from "./options.ts";

/** The ack timeouts of a subscription's failure policies, before which the client must extend a lease. */
export interface AckTimeouts {
  /** Reads the policy of a topic or partition. Call before its consumer opens. Never rejects. */
  load(topicName: string, signal: AbortSignal): Promise<void>;
  /** Returns `undefined` if the subscription has no policy yet, or if it could not be read. */
  get(topicName: string): number | undefined;
}

export function createAckTimeouts(
  admin: Admin,
  events: EventLog,
  { subscription, createTimeoutMs }: ResolvedSubscribeOptions,
): AckTimeouts {
  const timeouts = new Map<string, number | undefined>();
  return {
    async load(topicName, signal) {
      try {
        const query = admin.subscriptions.failurePolicy(topicName, subscription);
        timeouts.set(topicName, (await awaitAdmin(admin, query, createTimeoutMs, signal))?.ackTimeoutMs);
      } catch (error) {
        if (!signal.aborted) {
          const problem = `failed to read the failure policy of subscription ${subscription}`;
          events.warn("ADMIN_FAILED", `${topicName}: ${problem}: ${errorText(error)}`);
        }
      }
    },
    get: (topicName) => timeouts.get(topicName),
  };
}
