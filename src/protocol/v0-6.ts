import { createProducer, DispatchStrategy, ProducerAccessMode } from "../../gen/danube/danube_api_wire.ts";
import type { BrokerClient } from "../cluster/connections/broker-client.ts";
import type { Target } from "../cluster/connections/connection-pool.ts";
import type { EventLog } from "../events.ts";
import { now } from "../lib/time.ts";
import { isAnswer } from "../transport/call-failure.ts";
import * as Code from "../wire/code.ts";
import type { Dialect, Limits } from "./dialect.ts";
import { knowsExtendVisibility } from "./feature-probes.ts";
import { warnOfRetention } from "./retention.ts";

export interface RegistryDialectOptions {
  brokers: BrokerClient;
  events: EventLog;
}

/** Protocol 0.6 or later: schemas are registry subjects, and retention is part of the broker configuration. */
export function registryDialect({ brokers, events }: RegistryDialectOptions): Dialect {
  const isStrict = createStrictness(brokers);
  return {
    generation: "0.6",
    async createProducer(target, wanted, limits) {
      const { topic, name, access, dispatch, retention, dispatchIsKnown, schema, schemaRef } = wanted;
      const ask = (isReliable: boolean) => {
        const request = {
          producerName: name,
          topicName: topic,
          producerAccessMode: access === "exclusive" ? ProducerAccessMode.Exclusive : ProducerAccessMode.Shared,
          dispatchStrategy: isReliable ? DispatchStrategy.Reliable : DispatchStrategy.NonReliable,
          schemaRef,
        };
        return brokers.unary(target, createProducer, request, limits);
      };
      const wantsReliable = dispatch === "reliable";
      // Probe the broker concurrently with CreateProducer, so that the probe does not delay the first send.
      const isTold = wantsReliable || dispatchIsKnown || isStrict(target, { ...limits, mayCreateTopic: false });
      const { producerId } = await ask(wantsReliable);
      warnOfRetention(retention, events);
      // The topic exists by now, so this call cannot create it.
      const other = (await isTold) ? undefined : await ask(true).catch(unlessRefused);
      return { producerId, dispatch: other ? "reliable" : dispatch, codec: schema, mark: schema.mark };
    },
  };
}

/** Ignores the error for a dispatch mismatch. */
function unlessRefused(reason: unknown): undefined {
  if (!isAnswer(reason) || reason.status !== Code.FailedPrecondition) {
    throw reason;
  }
}

/**
 * Whether the broker rejects a non-reliable producer on a reliable topic, as Danube 0.16 and earlier do. On such a
 * broker, creating a producer reveals the topic's dispatch mode without another call.
 */
type IsStrict = (target: Target, limits: Limits) => Promise<boolean>;

/**
 * How long a probe result is cached. The result expires because the broker may be upgraded or a proxy may route to a
 * different broker.
 */
const trustMs = 60_000;

/** Creates an {@link IsStrict} check that probes each broker at most once a minute. */
function createStrictness(brokers: BrokerClient): IsStrict {
  const known = new WeakMap<Target, { readonly until: number; readonly answer: Promise<boolean> }>();
  return (target, limits) => {
    let last = known.get(target);
    if (!last || last.until < now()) {
      const isLater = knowsExtendVisibility(brokers, target, limits).catch(() => true);
      last = { until: now() + trustMs, answer: isLater.then((yes) => !yes) };
      known.set(target, last);
    }
    return last.answer;
  };
}
