import { explainConsumerStall, listSubscriptions } from "../../gen/danube_admin/danube_admin_wire.ts";
import type { BrokerClient, CallOptions } from "../cluster/connections/broker-client.ts";
import type { Target } from "../cluster/connections/connection-pool.ts";
import { isAnswer } from "../transport/call-failure.ts";
import * as Code from "../wire/code.ts";
import type { Ask } from "../wire/rpc.ts";
import { storedRangeOf } from "./stored-log.ts";
import { hasConsumers, toDiagnosis } from "./topic-admin.ts";

/** Statuses that mean the broker does not implement a query, or the client lacks the ManageTopic permission. */
const untold: readonly (number | undefined)[] = [Code.Unimplemented, Code.PermissionDenied, Code.Unauthenticated];

/**
 * Whether a consumer of the subscription has an open stream. Use this on Danube 0.17 or later, where HealthCheck
 * returns OK for every known consumer. `target` must be the topic's owner. Resolves with `undefined` if the broker does
 * not report connected consumers. Rejects with `CallFailure` if no broker responds.
 */
export async function hasConnectedConsumer(
  brokers: BrokerClient,
  target: Target,
  topic: string,
  subscription: string,
  options: CallOptions,
): Promise<boolean | undefined> {
  const response = await unlessUntold(brokers.unary(target, explainConsumerStall, { topic, subscription }, options));
  return response && hasConsumers(toDiagnosis(response, subscription));
}

/**
 * Fetches the topic's next offset and the subscription's backlog from the topic's owner. Resolves with `undefined` if
 * the broker does not report them. Rejects with `CallFailure` if no broker responds.
 */
export async function positionOf(
  brokers: BrokerClient,
  target: Target,
  topic: string,
  subscription: string,
  options: CallOptions,
): Promise<{ end: number; backlog: number | undefined } | undefined> {
  const ask: Ask = (rpc, request) => brokers.unary(target, rpc, request, options);
  const responses = await unlessUntold(
    Promise.all([storedRangeOf(ask, topic), ask(explainConsumerStall, { topic, subscription })]),
  );
  if (!responses) {
    return undefined;
  }
  const [{ end }, response] = responses;
  const { status, backlog } = toDiagnosis(response, subscription);
  return { end, backlog: status === "unknown" ? undefined : backlog };
}

/**
 * Lists the subscriptions of a topic or partition. `target` can be any broker that runs Danube 0.17 or later. Resolves
 * with `undefined` if the broker does not report subscriptions. Rejects with `CallFailure` if no broker responds.
 */
export async function subscriptionsOf(
  brokers: BrokerClient,
  target: Target,
  name: string,
  options: CallOptions,
): Promise<string[] | undefined> {
  return (await unlessUntold(brokers.unary(target, listSubscriptions, { name }, options)))?.subscriptions;
}

function unlessUntold<T>(call: Promise<T>): Promise<T | undefined> {
  return call.catch((reason) =>
    isAnswer(reason) && untold.includes(reason.status) ? undefined : Promise.reject(reason),
  );
}
