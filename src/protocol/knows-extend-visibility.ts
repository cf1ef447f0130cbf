import type { BrokerClient, CallOptions } from "../cluster/broker-client.ts";
import type { Target } from "../cluster/connection-pool.ts";
import { isAnswer } from "../transport/call-failure.ts";
import { isHttpAnswer } from "../transport/grpc/status.ts";
import * as Code from "../wire/code.ts";
import { extendNothing } from "../wire/probes.ts";

/**
 * Whether the broker has ExtendVisibility, which identifies 0.17 or later and its otherwise undetectable changes. The
 * probe has no message ID: a new broker rejects it as invalid, an old one as unimplemented. Rejects with `CallFailure`
 * if inconclusive. Probe again on a new connection: brokers get upgraded, and a proxy may route to another one.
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
