import type { SchemaReference } from "../../../gen/danube/danube_api_wire.ts";
import type { Target } from "../../cluster/connections/connection-pool.ts";
import type { CreatedProducer, Limits, WantedProducer } from "../../protocol/dialect.ts";
import type { Protocol } from "../../protocol/protocol.ts";
import type { RegistryClient } from "../../registry/registry-client.ts";
import type { ResolvedSchema } from "../../registry/resolve.ts";
import type { Schema } from "../../schema/schema.ts";
import { isAnswer } from "../../transport/call-failure.ts";
import * as Code from "../../wire/code.ts";
import { newest } from "../../wire/generation.ts";

/** Calls CreateProducer for a topic or partition, in the protocol version that the broker supports. */
export type CreateProducerCall = (target: Target, wanted: WantedProducer, limits: Limits) => Promise<CreatedProducer>;

/**
 * Returns a function that calls CreateProducer. If the brokers have a schema registry, the function resolves the schema
 * on first use and caches the result. Pass `registry` only if the schema has a subject.
 */
export function createProducerCall(
  protocol: Protocol,
  schema: Schema<never, unknown>,
  registry?: RegistryClient,
): CreateProducerCall {
  let known: ResolvedSchema | undefined;
  return (target, wanted, limits) =>
    protocol.speak(
      target,
      async ({ generation, createProducer }) => {
        const create = (schemaRef?: SchemaReference) =>
          createProducer(target, { ...wanted, schema, schemaRef }, limits);
        // The resolver merges concurrent lookups from several partitions into one registry request.
        known =
          generation === newest ? (known ?? (await registry?.resolver.resolve(schema, limits.signal))) : undefined;
        const mark = known;
        if (!mark || !registry) {
          return create();
        }
        try {
          return { ...(await registry.createProducer(mark.reference, wanted.topic, wanted.isNew, create)), mark };
        } catch (reason) {
          // The registry may have been reset, in which case the schema must be registered again.
          if (isAnswer(reason) && reason.status === Code.FailedPrecondition) {
            known = undefined;
          }
          throw reason;
        }
      },
      limits.signal,
    );
}
