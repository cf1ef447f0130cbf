import { createProducer, DispatchStrategy, ProducerAccessMode } from "../../gen/danube/danube_api_wire.ts";
import type { BrokerClient, CallOptions } from "../cluster/broker-client.ts";
import type { Target } from "../cluster/connection-pool.ts";
import { isAnswer } from "../transport/call-failure.ts";

/** A subject name that never exists in a schema registry. */
const subject = "danube-js: no schema";

/**
 * Whether the owner reports the topic as non-reliable. Consumers have no call for that, so this requests a producer
 * that cannot be created. Brokers check the dispatch first and then the nonexistent schema, so there is no side effect.
 * Returns `false` if inconclusive, as without the permission to produce, or on 0.5 and earlier.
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
    // Danube 0.5 would accept any subject as a schema. It reads the version field as the definition, which fails.
    schemaRef: { subject, pinnedVersion: 1 },
  };
  try {
    await brokers.unary(target, createProducer, request, options);
    return false;
  } catch (reason) {
    return isAnswer(reason) && /dispatch strategy does not match/i.test(reason.message);
  }
}
