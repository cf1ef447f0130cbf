import { topicLookup } from "../../gen/danube/danube_api_wire.ts";
import type { BrokerClient, CallOptions } from "../cluster/connections/broker-client.ts";
import type { Target } from "../cluster/connections/connection-pool.ts";
import { isStatusFailure } from "../transport/call-failure.ts";
import { isHttpFailure } from "../transport/grpc/status.ts";
import * as Code from "../wire/code.ts";
import { supportsExtendVisibility } from "./feature-probes.ts";

/**
 * Whether the owner of `topic` is a standalone broker of Danube 0.16 or earlier. Such a broker serves a topic only from
 * its creation until it stops, so it has loaded every subscription that exists.
 *
 * A cluster searches its assignments by substring, and therefore finds an owner for the topic's namespace. A standalone
 * broker has no assignments. The probe has no side effect. Rejects with `CallFailure` if it is inconclusive.
 */
export async function neverReloadsTopics(
  brokers: BrokerClient,
  owner: Target,
  topic: string,
  options: CallOptions,
): Promise<boolean> {
  if (await supportsExtendVisibility(brokers, owner, options)) {
    return false;
  }
  try {
    await brokers.unary(owner, topicLookup, { topic: topic.slice(0, topic.lastIndexOf("/") + 1) }, options);
    return false;
  } catch (reason) {
    if (isStatusFailure(reason) && !isHttpFailure(reason) && reason.status === Code.NotFound) {
      return true;
    }
    throw reason;
  }
}
