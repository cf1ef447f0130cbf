import { explainConsumerStall } from "../../gen/danube_admin/danube_admin_wire.ts";
import type { BrokerClient, CallOptions } from "../cluster/broker-client.ts";
import type { Target } from "../cluster/connection-pool.ts";
import { isAnswer } from "../transport/call-failure.ts";
import * as Code from "../wire/code.ts";

/** What a broker answers that has no such question, or not for this client: it wants the right ManageTopic. */
const untold: readonly (number | undefined)[] = [Code.Unimplemented, Code.PermissionDenied, Code.Unauthenticated];

/**
 * Whether a consumer of the subscription has its stream open, from 0.17 on, where HealthCheck says OK of each that the broker knows. To be asked of the
 * topic's owner. `undefined` where the broker does not tell. Rejects with `CallFailure` where no broker has answered.
 */
export async function hasConnectedConsumer(
  brokers: BrokerClient,
  target: Target,
  topic: string,
  subscription: string,
  options: CallOptions,
): Promise<boolean | undefined> {
  try {
    const { consumerCount } = await brokers.unary(target, explainConsumerStall, { topic, subscription }, options);
    return consumerCount > 0n;
  } catch (reason) {
    if (isAnswer(reason) && untold.includes(reason.status)) {
      return undefined;
    }
    throw reason;
  }
}
