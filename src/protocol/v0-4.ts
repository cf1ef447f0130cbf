import { DispatchStrategy, ProducerAccessMode } from "../../gen/danube/danube_api_wire.ts";
import { createProducer as createReliableProducer, RetentionPolicy } from "../../gen/danube_0_4/danube_api_wire.ts";
import { defaultRetention } from "../cluster/topics/retention.ts";
import type { Dialect, Retention } from "./dialect.ts";
import { type InlineDialectOptions, inlineDialect } from "./inline-schema.ts";

/** Protocol 0.4: CreateProducer carries the schema and, for a reliable topic, the retention. */
export function reliableOptionsDialect(options: InlineDialectOptions): Dialect {
  const { brokers } = options;
  return inlineDialect(options, {
    generation: "0.4",
    // GetSchema blocks a thread while it waits for a lock, so a few concurrent calls deadlock the broker.
    getSchemaIsSafe: false,
    comparesDispatch: false,
    async create(target, { name, topic, access, dispatch, retention }, schema, limits) {
      const request = {
        producerName: name,
        topicName: topic,
        schema,
        producerAccessMode: access === "exclusive" ? ProducerAccessMode.Exclusive : ProducerAccessMode.Shared,
        dispatchStrategy:
          dispatch === "reliable"
            ? // Always send the options: without them, the topic silently becomes non-reliable.
              { strategy: DispatchStrategy.Reliable, reliableOptions: reliableOptions(retention) }
            : { strategy: DispatchStrategy.NonReliable, reliableOptions: undefined },
      };
      const { producerId } = await brokers.unary(target, createReliableProducer, request, limits);
      return producerId;
    },
  });
}

function reliableOptions({ segmentSizeMb, retention, retentionSeconds }: Retention = defaultRetention) {
  const untilExpired = retention === "until-expired";
  return {
    segmentSize: BigInt(segmentSizeMb),
    retentionPolicy: untilExpired ? RetentionPolicy.RetainUntilExpire : RetentionPolicy.RetainUntilAck,
    retentionPeriod: BigInt(retentionSeconds),
  };
}
