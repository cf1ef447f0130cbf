import { extendVisibility } from "../../../gen/danube/danube_api_wire.ts";
import type { BrokerClient, CallOptions } from "../../cluster/connections/broker-client.ts";
import type { Target } from "../../cluster/connections/connection-pool.ts";
import { isStatusFailure } from "../../transport/call-failure.ts";
import * as Code from "../../wire/code.ts";
import type { DeliveredMessage } from "../../wire/delivered-message.ts";

/** The result of a lease extension. `"gone"` means that the message is no longer pending on the broker. */
export type LeaseResult = "extended" | "gone" | "unsupported";

/** The gRPC statuses that a retry would receive again. */
const finalStatuses: readonly (number | undefined)[] = [
  Code.Unimplemented,
  Code.PermissionDenied,
  Code.InvalidArgument,
  Code.FailedPrecondition,
  Code.NotFound,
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
    if (isStatusFailure(reason) && finalStatuses.includes(reason.status)) {
      return "unsupported";
    }
    throw reason;
  }
}
