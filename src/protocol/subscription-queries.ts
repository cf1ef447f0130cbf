import { explainConsumerStall, listSubscriptions } from "../../gen/danube_admin/danube_admin_wire.ts";
import type { BrokerClient, CallOptions } from "../cluster/broker-client.ts";
import type { Target } from "../cluster/connection-pool.ts";
import { isAnswer } from "../transport/call-failure.ts";
import * as Code from "../wire/code.ts";
import type { Ask } from "../wire/rpc.ts";
import { storedRangeOf } from "./stored-log.ts";
import { hasConsumers, toDiagnosis } from "./topic-admin.ts";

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
  const response = await unlessUntold(brokers.unary(target, explainConsumerStall, { topic, subscription }, options));
  return response && hasConsumers(toDiagnosis(response, subscription));
}

/**
 * The offset that the topic's next message gets, and the subscription's backlog, from the owner. `undefined` where the
 * broker does not tell. Rejects with `CallFailure` where no broker has answered.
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
 * The subscriptions of a topic or partition, from any broker of 0.17 or later. `undefined` where the broker does not tell.
 * Rejects with `CallFailure` where no broker has answered.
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
