import type { SchemaReference } from "../../gen/danube/danube_api_wire.ts";
import { listVersions } from "../../gen/danube_schema/schema_registry_wire.ts";
import type { Cluster } from "../cluster/cluster.ts";
import type { Target } from "../cluster/connections/connection-pool.ts";
import { classify } from "../cluster/errors/error-table.ts";
import { timeLimit } from "../lib/timeout.ts";
import { createRegistry, type Registry } from "./registry.ts";
import { createSchemaResolver, type ResolvedSchema, type SchemaResolver } from "./resolve.ts";

/** A client's access to the schema registry, with a cache of resolved schemas. */
export interface RegistryClient {
  readonly registry: Registry;
  readonly resolver: SchemaResolver;
  /**
   * Creates a producer by calling `create` with the schema reference to send in CreateProducer. Set `isNew` if the call
   * may also create the topic.
   */
  createProducer<T>(
    reference: SchemaReference,
    topic: string,
    isNew: boolean,
    create: (reference: SchemaReference) => Promise<T>,
  ): Promise<T>;
  /**
   * Whether a broker reports that the subject has another ID, or that the version is gone or has another definition.
   * Resolves with `false` if the query fails or takes more than a second.
   */
  isStale(schema: ResolvedSchema, broker: Target): Promise<boolean>;
}

const staleCheckTimeoutMs = 1_000;

/** Creates a {@link RegistryClient} without performing I/O. */
export function createRegistryClient(cluster: Cluster): RegistryClient {
  const registry = createRegistry(cluster);
  const resolver = createSchemaResolver(registry, cluster.events, cluster.sweeper);
  return {
    registry,
    resolver,
    async createProducer(reference, topic, isNew, create) {
      const attempt = () =>
        create(disambiguateReference(reference)).catch((reason) => {
          if (classify("CreateProducer", reason, topic).error.code === "SCHEMA_NOT_FOUND") {
            resolver.invalidate(reference.subject);
          }
          throw reason;
        });
      const created = await attempt();
      // A topic created by a standalone broker has no subject yet. The second CreateProducer call attaches it.
      return isNew ? attempt() : created;
    },
    isStale({ schemaId, version, fingerprint, reference: { subject } }, broker) {
      // Independent of the caller's signal, because an aborted check would confirm a stale ID.
      const { signal, end } = timeLimit(staleCheckTimeoutMs, cluster.closed);
      return cluster.brokers
        .unary(broker, listVersions, { subject }, { timeoutMs: cluster.attemptTimeoutMs, signal })
        .then(({ versions }) => versions.find((listed) => listed.version === version))
        .then((listed) => listed?.schemaId !== schemaId || listed.fingerprint !== fingerprint)
        .catch(() => false)
        .finally(end);
    },
  };
}

/**
 * Adds a pinned version to a schema reference, so that Danube 0.5 fails to decode the request instead of mistaking the
 * subject for the name of a bytes schema. Danube 0.5 expects bytes in the field that now holds the pinned version.
 * Danube 0.6 or later is unaffected, because the last field of a oneof wins.
 */
function disambiguateReference(reference: SchemaReference): SchemaReference {
  return { pinnedVersion: 1, ...reference };
}
