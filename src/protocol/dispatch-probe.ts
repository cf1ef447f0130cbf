import { createProducer, DispatchStrategy, ProducerAccessMode } from "../../gen/danube/danube_api_wire.ts";
import type { BrokerClient, CallOptions } from "../cluster/connections/broker-client.ts";
import type { Target } from "../cluster/connections/connection-pool.ts";
import { isStatusFailure } from "../transport/call-failure.ts";

/** A subject name that never exists in a schema registry. */
const subject = "danube-js: no schema";

/**
 * Whether the owner reports the topic as non-reliable. No consumer call returns the dispatch mode, so this function
 * requests a producer with a nonexistent schema. Brokers check the dispatch mode first and then reject the schema, so
 * the request has no side effect. Returns `false` if the check is inconclusive, for example without the permission to
 * produce or on Danube 0.5 and earlier.
 *
 * `target` must have just been found to serve the topic, because the request would create a missing topic.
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
    // Danube 0.5 would accept any subject as a schema. Setting the version makes the request fail there, because 0.5
    // decodes that field as the schema definition.
    schemaRef: { subject, pinnedVersion: 1 },
  };
  try {
    await brokers.unary(target, createProducer, request, options);
    return false;
  } catch (reason) {
    return isStatusFailure(reason) && /dispatch strategy does not match/i.test(reason.message);
  }
}
