import type { BrokerClient, CallOptions } from "../cluster/broker-client.ts";
import type { Target } from "../cluster/connection-pool.ts";
import { isAnswer } from "../transport/call-failure.ts";
import { isHttpAnswer } from "../transport/grpc/status.ts";
import * as Code from "../wire/code.ts";
import { extendNothing } from "../wire/probes.ts";

/**
 * Whether the broker supports ExtendVisibility. Support identifies Danube 0.17 or later, whose other changes cannot be
 * detected. The probe omits the message ID, so a newer broker rejects it as invalid and an older broker rejects it as
 * unimplemented. Rejects with `CallFailure` if the probe is inconclusive. Repeat the probe on each new connection,
 * because the broker may have been upgraded or a proxy may route to a different broker.
 */
export async function knowsExtendVisibility(
  brokers: BrokerClient,
  target: Target,
  options: CallOptions,
): Promise<boolean> {
  try {
    await brokers.unary(target, extendNothing, {}, options);
    return true;
  } catch (reason) {
    const status = isAnswer(reason) && !isHttpAnswer(reason) && reason.status;
    if (status === Code.InvalidArgument || status === Code.Unimplemented) {
      return status === Code.InvalidArgument;
    }
    throw reason;
  }
}
