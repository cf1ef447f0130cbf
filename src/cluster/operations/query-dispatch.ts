import {
  ConsumerRequest_InitialPosition as InitialPosition,
  subscribe,
  type ConsumerRequest_SubscriptionType as WireType,
} from "../../../gen/danube/danube_api_wire.ts";
import { isStatusFailure } from "../../transport/call-failure.ts";
import type { BrokerClient, CallOptions } from "../connections/broker-client.ts";
import type { Target } from "../connections/connection-pool.ts";
import type { DispatchState } from "../topics/dispatch.ts";

/** A name that no subscription has. */
const probeName = "danube-js: dispatch query";
const invalidType = 99 as WireType;

const nonReliablePattern = /is non-reliable and keeps no history/;
/** The refusals that follow the check of the dispatch: the invalid type, or a limit of the topic. */
const reliablePattern = /Should not get here|Not allowed to create the subscription|limit (per topic )?reached/;

/**
 * Asks a topic's owner for its dispatch, which no consumer call returns. The query is a Subscribe that always fails: a
 * non-reliable topic rejects its initial position, and a reliable one its type. It needs only `Consume`, and creates no
 * topic, subscription or consumer. A reliable topic stores a default failure policy for the name, which nothing lists.
 *
 * Never rejects. The result is `"unknown"` without a response from the owner.
 */
export async function queryDispatch(
  brokers: BrokerClient,
  target: Target,
  topicName: string,
  options: CallOptions,
): Promise<DispatchState> {
  const request = {
    topicName,
    subscription: probeName,
    consumerName: probeName,
    subscriptionType: invalidType,
    initialPosition: InitialPosition.Earliest,
  };
  try {
    await brokers.unary(target, subscribe, request, options);
    return "reliable";
  } catch (reason) {
    const response = isStatusFailure(reason) ? reason.message : "";
    if (nonReliablePattern.test(response)) {
      return "non-reliable";
    }
    return reliablePattern.test(response) ? "reliable" : "unknown";
  }
}
