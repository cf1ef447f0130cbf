import { createProducer, DispatchStrategy, ProducerAccessMode } from "../../gen/danube/danube_api_wire.ts";
import type { BrokerClient } from "../cluster/broker-client.ts";
import type { EventLog } from "../events.ts";
import { isAnswer } from "../transport/call-failure.ts";
import * as Code from "../wire/code.ts";
import type { Dialect } from "./dialect.ts";
import { warnOfRetention } from "./retention.ts";
import { createStrictness } from "./strict-dispatch.ts";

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
