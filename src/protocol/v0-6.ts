import { createProducer, DispatchStrategy, ProducerAccessMode } from "../../gen/danube/danube_api_wire.ts";
import type { BrokerClient } from "../cluster/connections/broker-client.ts";
import type { Target } from "../cluster/connections/connection-pool.ts";
import { warnIfRetentionIgnored } from "../cluster/topics/retention.ts";
import type { EventLog } from "../events.ts";
import { now } from "../lib/time.ts";
import { isStatusFailure } from "../transport/call-failure.ts";
import * as Code from "../wire/code.ts";
import type { AbortableCallOptions, Dialect } from "./dialect.ts";
import { supportsExtendVisibility } from "./feature-probes.ts";

export interface RegistryDialectOptions {
  brokers: BrokerClient;
  events: EventLog;
}

/** Protocol 0.6 or later: schemas are registry subjects, and retention is part of the broker configuration. */
export function registryDialect({ brokers, events }: RegistryDialectOptions): Dialect {
  const isStrict = createStrictDispatchProbe(brokers);
  return {
    generation: "0.6",
    async createProducer(target, settings, limits) {
      const { topic, name, access, dispatch, retention, isDispatchKnown, schema, schemaRef } = settings;
      const requestProducer = (isReliable: boolean) => {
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
      const isDispatchConfirmed =
        wantsReliable || isDispatchKnown || isStrict(target, { ...limits, mayCreateTopic: false });
      const { producerId } = await requestProducer(wantsReliable);
      warnIfRetentionIgnored(retention, events);
      // The topic exists by now, so this call cannot create it.
      const reliableProducer = (await isDispatchConfirmed)
        ? undefined
        : await requestProducer(true).catch(ignoreDispatchMismatch);
      return {
        producerId,
        dispatch: reliableProducer ? "reliable" : dispatch,
        codec: schema,
        schemaTag: schema.schemaTag,
      };
    },
  };
}

/** Ignores the error for a dispatch mismatch. */
function ignoreDispatchMismatch(reason: unknown): undefined {
  if (!isStatusFailure(reason) || reason.status !== Code.FailedPrecondition) {
    throw reason;
  }
}

/**
 * Whether the broker rejects a non-reliable producer on a reliable topic, as Danube 0.16 and earlier do. On such a
 * broker, creating a producer reveals the topic's dispatch mode without another call.
 */
type StrictDispatchProbe = (target: Target, limits: AbortableCallOptions) => Promise<boolean>;

/**
 * How long a probe result is cached. The result expires because the broker may be upgraded or a proxy may route to a
 * different broker.
 */
const probeTtlMs = 60_000;

/** Creates an {@link StrictDispatchProbe} check that probes each broker at most once a minute. */
function createStrictDispatchProbe(brokers: BrokerClient): StrictDispatchProbe {
  const cache = new WeakMap<Target, { readonly expiresAt: number; readonly result: Promise<boolean> }>();
  return (target, limits) => {
    let entry = cache.get(target);
    if (!entry || entry.expiresAt < now()) {
      const isNewerBroker = supportsExtendVisibility(brokers, target, limits).catch(() => true);
      entry = { expiresAt: now() + probeTtlMs, result: isNewerBroker.then((isNewer) => !isNewer) };
      cache.set(target, entry);
    }
    return entry.result;
  };
}
