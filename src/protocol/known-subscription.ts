import { nack } from "../../gen/danube/danube_api_wire.ts";
import type { BrokerClient, CallOptions } from "../cluster/broker-client.ts";
import type { Target } from "../cluster/connection-pool.ts";
import { isAnswer } from "../transport/call-failure.ts";
import { isHttpAnswer } from "../transport/grpc/status.ts";
import * as Code from "../wire/code.ts";

/** No message has it. */
const noOffset = 2n ** 64n - 1n;

/**
 * Whether the broker has the subscription of a topic that it serves, which it has from the first consumer on for as long as it serves the topic. There is no
 * call for that: it is told that a message that does not exist was refused (Nack), which changes nothing, and answers with an error where there is no such
 * subscription. `undefined`: it does not have the call, as brokers before 0.10. Rejects with `CallFailure` for everything else.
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
