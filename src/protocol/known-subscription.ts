import { nack } from "../../gen/danube/danube_api_wire.ts";
import type { BrokerClient, CallOptions } from "../cluster/broker-client.ts";
import type { Target } from "../cluster/connection-pool.ts";
import { isAnswer } from "../transport/call-failure.ts";
import { isHttpAnswer } from "../transport/grpc/status.ts";
import * as Code from "../wire/code.ts";

/** An offset that no message has. */
const noOffset = 2n ** 64n - 1n;

/**
 * Whether the owner has loaded the subscription. A subscription stays loaded from its first consumer until the topic is
 * unloaded. No call reports this state, so this function nacks a nonexistent message, which has no effect but fails if
 * the subscription is missing. Resolves with `undefined` if the broker does not support Nack (Danube 0.9 and earlier).
 * Rejects with `CallFailure` for other errors.
 */
export async function hasSubscription(
  brokers: BrokerClient,
  target: Target,
  topicName: string,
  subscriptionName: string,
  options: CallOptions,
): Promise<boolean | undefined> {
  const msgId = { producerId: 0n, topicName, brokerAddr: "", topicOffset: noOffset };
  try {
    await brokers.unary(target, nack, { msgId, subscriptionName }, options);
    return true;
  } catch (reason) {
    if (isAnswer(reason) && !isHttpAnswer(reason)) {
      if (reason.status === Code.Unimplemented) {
        return undefined;
      }
      if (/(subscription|topic \S+) not found/i.test(reason.message)) {
        return false;
      }
    }
    throw reason;
  }
}
