import type { BrokerClient, CallOptions } from "../cluster/broker-client.ts";
import type { Target } from "../cluster/connection-pool.ts";
import { isAnswer } from "../transport/call-failure.ts";
import { isHttpAnswer } from "../transport/grpc/status.ts";
import * as Code from "../wire/code.ts";
import { extendNothing } from "../wire/probes.ts";

/**
 * Whether the broker has ExtendVisibility, which came with 0.17 together with much else that clients can't see. It is asked to extend no message, which
 * it refuses, and an older one does not have the call. Rejects with `CallFailure` where no broker has told. Ask again on a new connection: brokers are
 * upgraded, and a proxy may lead to another one.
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
