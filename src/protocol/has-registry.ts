import { listVersions } from "../../gen/danube_schema/schema_registry_wire.ts";
import type { BrokerClient } from "../cluster/broker-client.ts";
import type { Target } from "../cluster/connection-pool.ts";
import type { CallFailure } from "../transport/call-failure.ts";
import { isAnswer } from "../transport/call-failure.ts";
import { isHttpAnswer } from "../transport/grpc/status.ts";
import * as Code from "../wire/code.ts";
import type { Limits } from "./dialect.ts";
import { isUnknownCall } from "./other-generation.ts";

/** Also what proxies and gRPC itself say. */
const inconclusive: readonly (number | undefined)[] = [
  Code.Unavailable,
  Code.DeadlineExceeded,
  Code.Canceled,
  Code.Aborted,
  Code.Unknown,
  Code.ResourceExhausted,
  Code.Unauthenticated,
];

/** Whether a broker said so, and not something between it and us: that does not speak of topics, or not by gRPC. */
export function isTelling(failure: CallFailure): boolean {
  return !isHttpAnswer(failure) && (!inconclusive.includes(failure.status) || /topic/i.test(failure.message));
}

/** Brokers from 0.6 on have a schema registry, whatever it says. */
export async function hasRegistry(brokers: BrokerClient, target: Target, limits: Limits): Promise<boolean> {
  try {
    await brokers.unary(target, listVersions, { subject: "any" }, limits);
  } catch (reason) {
    // A broker that cannot be reached, or refuses the client, has not told.
    if (!isAnswer(reason) || !isTelling(reason)) {
      throw reason;
    }
    return !isUnknownCall(reason);
  }
  return true;
}
