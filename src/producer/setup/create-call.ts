import type { SchemaReference } from "../../../gen/danube/danube_api_wire.ts";
import type { Target } from "../../cluster/connections/connection-pool.ts";
import type { AbortableCallOptions, CreatedProducer, ProducerSettings } from "../../protocol/dialect.ts";
import type { Protocol } from "../../protocol/protocol.ts";
import type { RegistryClient } from "../../registry/registry-client.ts";
import type { ResolvedSchema } from "../../registry/resolve.ts";
import type { Schema } from "../../schema/schema.ts";
import { isStatusFailure } from "../../transport/call-failure.ts";
import * as Code from "../../wire/code.ts";
import { latestGeneration } from "../../wire/generation.ts";

/** Calls CreateProducer for a topic or partition, in the protocol version that the broker supports. */
export type CreateProducerCall = (
  target: Target,
  settings: ProducerSettings & { readonly wasRegistered?: boolean },
  limits: AbortableCallOptions,
) => Promise<CreatedProducer>;

/**
 * Returns a function that calls CreateProducer. If the brokers have a schema registry, the function resolves the schema
 * on first use, and again after the registry was reset. Pass `registry` only if the schema has a subject.
 */
export function createProducerCall(
  protocol: Protocol,
  schema: Schema<never, unknown>,
  registry?: RegistryClient,
): CreateProducerCall {
  let cachedSchema: ResolvedSchema | undefined;

  async function replaceStale(stale: ResolvedSchema, { resolver }: RegistryClient, signal: AbortSignal) {
    // Another partition may have noticed first.
    if (cachedSchema === stale) {
      cachedSchema = undefined;
      resolver.invalidate(stale.reference.subject);
    }
    cachedSchema ??= await resolver.resolve(schema, signal);
    return cachedSchema;
  }

  return (target, settings, limits) =>
    protocol.withDialect(
      target,
      async ({ generation, createProducer }) => {
        const create = (schemaRef?: SchemaReference) =>
          createProducer(target, { ...settings, schema, schemaRef }, limits);
        // The resolver merges concurrent lookups from several partitions into one registry request.
        cachedSchema =
          generation === latestGeneration
            ? (cachedSchema ?? (await registry?.resolver.resolve(schema, limits.signal)))
            : undefined;
        const schemaTag = cachedSchema;
        if (!schemaTag || !registry) {
          return create();
        }
        try {
          const created = await registry.createProducer(schemaTag.reference, settings.topic, settings.isNew, create);
          // CreateProducer specifies only the subject, which another client may have registered under a new ID.
          const isStale = settings.wasRegistered && (await registry.isStale(schemaTag, target));
          return {
            ...created,
            schemaTag: isStale ? await replaceStale(schemaTag, registry, limits.signal) : schemaTag,
          };
        } catch (reason) {
          // The registry may have been reset, in which case the schema must be registered again.
          if (isStatusFailure(reason) && reason.status === Code.FailedPrecondition) {
            cachedSchema = undefined;
          }
          throw reason;
        }
      },
      limits.signal,
    );
}
