import { listVersions } from "../../gen/danube_schema/schema_registry_wire.ts";
import type { BrokerClient } from "../cluster/connections/broker-client.ts";
import type { Target } from "../cluster/connections/connection-pool.ts";
import { type CallFailure, isStatusFailure } from "../transport/call-failure.ts";
import { isHttpFailure } from "../transport/grpc/status.ts";
import * as Code from "../wire/code.ts";
import type { AbortableCallOptions } from "./dialect.ts";
import { isUnknownCall } from "./version-mismatch.ts";

/** The gRPC statuses that may come from a proxy or from the gRPC library rather than from a broker. */
const inconclusiveStatuses: readonly (number | undefined)[] = [
  Code.Unavailable,
  Code.DeadlineExceeded,
  Code.Canceled,
  Code.Aborted,
  Code.Unknown,
  Code.ResourceExhausted,
  Code.Unauthenticated,
];

/**
 * Whether a failure comes from a broker rather than a proxy. Proxies return plain HTTP errors, or generic gRPC statuses
 * that do not mention a topic.
 */
export function isFromBroker(failure: CallFailure): boolean {
  return !isHttpFailure(failure) && (!inconclusiveStatuses.includes(failure.status) || /topic/i.test(failure.message));
}

/**
 * Checks whether the broker has a schema registry (Danube 0.6 or later). Any broker response other than UNIMPLEMENTED
 * proves that the registry exists.
 */
export async function hasRegistry(
  brokers: BrokerClient,
  target: Target,
  limits: AbortableCallOptions,
): Promise<boolean> {
  try {
    await brokers.unary(target, listVersions, { subject: "any" }, limits);
  } catch (reason) {
    // The check is inconclusive if the broker is unreachable or rejects the client.
    if (!isStatusFailure(reason) || !isFromBroker(reason)) {
      throw reason;
    }
    return !isUnknownCall(reason);
  }
  return true;
}
