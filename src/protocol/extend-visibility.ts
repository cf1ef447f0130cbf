import { extendVisibility } from "../../gen/danube/danube_api_wire.ts";
import type { BrokerClient, CallOptions } from "../cluster/connections/broker-client.ts";
import type { Target } from "../cluster/connections/connection-pool.ts";
import { isStatusFailure } from "../transport/call-failure.ts";
import * as Code from "../wire/code.ts";
import type { DeliveredMessage } from "../wire/delivered-message.ts";

/** The result of a lease extension. `"gone"` means that the message is no longer pending on the broker. */
export type LeaseResult = "extended" | "gone" | "unsupported";

/**
 * The gRPC statuses that indicate a transient failure. INTERNAL is included because a broker returns it while the topic
 * is moving to another broker.
 */
const transientStatuses: readonly (number | undefined)[] = [
  Code.Unavailable,
  Code.DeadlineExceeded,
  Code.Internal,
  Code.Canceled,
  Code.Aborted,
  Code.ResourceExhausted,
];

/** Extends the acknowledgement deadline of a message. Rejects on a transient failure. */
export async function extendLease(
  brokers: BrokerClient,
  target: Target,
  { msgId }: Pick<DeliveredMessage, "msgId">,
  subscriptionName: string,
  extensionMs: number,
  options: CallOptions,
): Promise<LeaseResult> {
  const request = { msgId, subscriptionName, extensionMs: BigInt(extensionMs) };
  try {
    const { success } = await brokers.unary(target, extendVisibility, request, options);
    return success ? "extended" : "gone";
  } catch (reason) {
    if (isStatusFailure(reason) && !transientStatuses.includes(reason.status)) {
      return "unsupported";
    }
    throw reason;
  }
}
