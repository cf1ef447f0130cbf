import { createProducer, DispatchStrategy, ProducerAccessMode } from "../../gen/danube/danube_api_wire.ts";
import type { BrokerClient, CallOptions } from "../cluster/broker-client.ts";
import type { Target } from "../cluster/connection-pool.ts";
import { isAnswer } from "../transport/call-failure.ts";

/** No subject of a schema registry has this name. */
const subject = "danube-js: no schema";

/**
 * Whether the owner of a topic says that it is non-reliable. There is no call for that which consumers may make: a producer is asked for that can't be had.
 * Brokers refuse it for the dispatch first, and then for its schema, which does not exist, so that nothing is left of it. Where the broker does not tell, as
 * without the right to produce and before 0.6, this is `false`.
 */
export async function isNonReliable(
  brokers: BrokerClient,
  target: Target,
  topicName: string,
  options: CallOptions,
): Promise<boolean> {
  const request = {
    producerName: "danube-js",
    topicName,
    producerAccessMode: ProducerAccessMode.Shared,
    dispatchStrategy: DispatchStrategy.Reliable,
    // The version is for 0.5, which reads the schema's definition in its place, and would take any subject for a schema.
    schemaRef: { subject, pinnedVersion: 1 },
  };
  try {
    await brokers.unary(target, createProducer, request, options);
    return false;
  } catch (reason) {
    return isAnswer(reason) && /dispatch strategy does not match/i.test(reason.message);
  }
}
