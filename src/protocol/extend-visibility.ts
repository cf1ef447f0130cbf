import { extendVisibility } from "../../gen/danube/danube_api_wire.ts";
import type { BrokerClient, CallOptions } from "../cluster/broker-client.ts";
import type { Target } from "../cluster/connection-pool.ts";
import { isAnswer } from "../transport/call-failure.ts";
import * as Code from "../wire/code.ts";
import type { DeliveredMessage } from "../wire/delivered-message.ts";

/** What a broker says to an extension: it waits longer; it does not wait for this message any more; or it extends the time of none. */
export type LeaseAnswer = "extended" | "gone" | "unsupported";

/** What may pass. INTERNAL is also said by a broker that is about to lose the topic. */
const passing: readonly (number | undefined)[] = [Code.Unavailable, Code.DeadlineExceeded, Code.Internal];

/** Has the broker wait longer for the acknowledgement of a message. Rejects where it may say something else the next time. */
export async function extendLease(
  brokers: BrokerClient,
  target: Target,
  { msgId }: Pick<DeliveredMessage, "msgId">,
  subscriptionName: string,
  extensionMs: number,
  options: CallOptions,
): Promise<LeaseAnswer> {
  const request = { msgId, subscriptionName, extensionMs: BigInt(extensionMs) };
  try {
    const { success } = await brokers.unary(target, extendVisibility, request, options);
    return success ? "extended" : "gone";
  } catch (reason) {
    if (isAnswer(reason) && !passing.includes(reason.status)) {
      return "unsupported";
    }
    throw reason;
  }
}
