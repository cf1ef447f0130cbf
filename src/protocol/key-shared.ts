import type { BrokerClient, CallOptions } from "../cluster/broker-client.ts";
import type { Target } from "../cluster/connection-pool.ts";
import { undecodable } from "../cluster/error-table.ts";
import { isAnswer } from "../transport/call-failure.ts";
import { isHttpAnswer } from "../transport/grpc/status.ts";
import * as Code from "../wire/code.ts";
import { subscribeWithNumber } from "../wire/probes.ts";

/**
 * Whether the broker has key-shared subscriptions, which came with 0.12. No call came with them, only a field of Subscribe, the patterns of keys. So it
 * is asked with a number in their place, and for no topic: a broker that has the field cannot read the request, and an older one passes over it and
 * finds that the topic has no name. Neither does anything. Rejects with `CallFailure` where no broker has told.
 */
export async function knowsKeyShared(brokers: BrokerClient, target: Target, options: CallOptions): Promise<boolean> {
  try {
    await brokers.unary(target, subscribeWithNumber, { keyFilters: 1 }, options);
    return false;
  } catch (reason) {
    if (isAnswer(reason) && !isHttpAnswer(reason)) {
      if (reason.status === Code.Internal && undecodable.test(reason.message)) {
        return true;
      }
      // It may also ask for rights on the topic first.
      if (reason.status === Code.InvalidArgument || reason.status === Code.PermissionDenied) {
        return false;
      }
    }
    throw reason;
  }
}
