import type { FailurePolicy } from "../../admin/admin.ts";
import { isDanubeError } from "../../errors.ts";
import type { RepairContext } from "./context.ts";

/**
 * The failure policy for new subscriptions. By default, in all Danube releases, the sixth failed delivery of a message
 * stops its subscription. On 0.16 and earlier, a long-running handler can cause a message to reach that limit.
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
