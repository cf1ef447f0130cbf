import { DispatchStrategy, ProducerAccessMode } from "../../gen/danube/danube_api_wire.ts";
import { createProducer as createInlineProducer } from "../../gen/danube_0_5/danube_api_wire.ts";
import { warnIfRetentionIgnored } from "../cluster/topics/retention.ts";
import type { Dialect } from "./dialect.ts";
import { type InlineDialectOptions, inlineDialect } from "./inline-schema.ts";

/** Protocol 0.5: CreateProducer carries the schema, and retention is part of the broker configuration. */
export function plainDispatchDialect(options: InlineDialectOptions): Dialect {
  const { brokers, events } = options;
  return inlineDialect(options, {
    generation: "0.5",
    getSchemaIsSafe: true,
    comparesDispatch: true,
    async create(target, { name, topic, access, dispatch, retention }, schema, limits) {
      const request = {
        producerName: name,
        topicName: topic,
        schema,
        producerAccessMode: access === "exclusive" ? ProducerAccessMode.Exclusive : ProducerAccessMode.Shared,
        dispatchStrategy: dispatch === "reliable" ? DispatchStrategy.Reliable : DispatchStrategy.NonReliable,
      };
      const { producerId } = await brokers.unary(target, createInlineProducer, request, limits);
      warnIfRetentionIgnored(retention, events);
      return producerId;
    },
  });
}
