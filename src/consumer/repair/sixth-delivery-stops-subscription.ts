import type { FailurePolicy } from "../../admin/admin.ts";
import { isDanubeError } from "../../errors.ts";
import type { RepairContext } from "./context.ts";

/**
 * The failure policy for new subscriptions. It replaces the broker's default policy, which stops a subscription after
 * six failed deliveries of one message. On Danube 0.16 and earlier, a long-running handler can reach that limit.
 */
const patient = { ackTimeoutMs: 10 * 60_000, maxRedeliveryCount: 1_000_000 };

/**
 * Sets the failure policy of a new subscription. Brokers read the policy when the first consumer connects. Returns the
 * ack timeout, or `undefined` for a non-reliable topic.
 */
export async function setPolicy(
  { admin, options }: RepairContext,
  before?: FailurePolicy,
): Promise<number | undefined> {
  const policy = before ?? patient;
  return admin.subscriptions.setFailurePolicy(options.topicName, options.subscription, policy).then(
    () => policy.ackTimeoutMs,
    (error) => (isDanubeError(error) && error.code === "DISPATCH_MISMATCH" ? undefined : Promise.reject(error)),
  );
}
