import type { SchemaReference } from "../../../gen/danube/danube_api_wire.ts";
import type { Target } from "../../cluster/connections/connection-pool.ts";
import { classify } from "../../cluster/errors/error-table.ts";
import type { AbortableCallOptions, CreatedProducer, ProducerSettings } from "../../protocol/dialect.ts";
import type { Protocol } from "../../protocol/protocol.ts";
import type { RegistryClient } from "../../registry/registry-client.ts";
import type { ResolvedSchema } from "../../registry/resolve.ts";
import type { Schema } from "../../schema/schema.ts";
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

  function forget(stale: ResolvedSchema, { resolver }: RegistryClient): void {
    // Another partition may have noticed first.
    if (cachedSchema === stale) {
      cachedSchema = undefined;
      resolver.invalidate(stale.reference.subject);
    }
  }

  /** CreateProducer specifies only the subject, so it does not reveal that the registry has lost or reused the ID. */
  async function refresh(known: ResolvedSchema, client: RegistryClient, target: Target, signal: AbortSignal) {
    if (!(await client.isStale(known, target))) {
      return known;
    }
    forget(known, client);
    cachedSchema ??= await client.resolver.resolve(schema, signal);
    return cachedSchema ?? known;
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
        if (!cachedSchema || !registry) {
          return create();
        }
        const confirm = (known: ResolvedSchema) =>
          settings.wasRegistered ? refresh(known, registry, target, limits.signal) : known;
        // A broker creates a topic even if the subject is missing, and no later producer can bind it.
        const resolved = settings.isNew ? await confirm(cachedSchema) : cachedSchema;
        const created = await create(disambiguateReference(resolved.reference)).catch((reason) => {
          if (classify("CreateProducer", reason, settings.topic).error.code === "SCHEMA_NOT_FOUND") {
            forget(resolved, registry);
          }
          throw reason;
        });
        return { ...created, schemaTag: await confirm(resolved) };
      },
      limits.signal,
    );
}

/**
 * Adds a pinned version to a schema reference, so that Danube 0.5 fails to decode the request instead of mistaking the
 * subject for the name of a bytes schema. Danube 0.5 expects bytes in the field that now holds the pinned version.
 * Danube 0.6 or later is unaffected, because the last field of a oneof wins.
 */
function disambiguateReference(reference: SchemaReference): SchemaReference {
  return { pinnedVersion: 1, ...reference };
}
