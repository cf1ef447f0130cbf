import type { SchemaReference } from "../../gen/danube/danube_api_wire.ts";
import type { Target } from "../cluster/connection-pool.ts";
import type { CreatedProducer, Limits, WantedProducer } from "../protocol/dialect.ts";
import type { Protocol } from "../protocol/protocol.ts";
import type { RegistryClient } from "../registry/registry-client.ts";
import type { ResolvedSchema } from "../registry/resolve.ts";
import type { Schema } from "../schema/schema.ts";
import { isAnswer } from "../transport/call-failure.ts";
import * as Code from "../wire/code.ts";
import { newest } from "../wire/generation.ts";

/** CreateProducer for one producer (of each of its partitions), in whatever dialect the broker understands. */
export type CreateProducerCall = (target: Target, wanted: WantedProducer, limits: Limits) => Promise<CreatedProducer>;

/** Resolves the schema once, at brokers that have a registry, and gives it to the dialect. `registry`: for a schema with a subject. */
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
        // Asked for by several partitions at once, it is one question to the registry all the same.
        known =
          generation === newest ? (known ?? (await registry?.resolver.resolve(schema, limits.signal))) : undefined;
        const mark = known;
        if (!mark || !registry) {
          return create();
        }
        try {
          return { ...(await registry.createProducer(mark.reference, wanted.topic, wanted.isNew, create)), mark };
        } catch (reason) {
          // The schema may be what it fails for: a registry that was emptied has to be told again.
          if (isAnswer(reason) && reason.status === Code.FailedPrecondition) {
            known = undefined;
          }
          throw reason;
        }
      },
      limits.signal,
    );
}
