import type { SchemaReference } from "../../gen/danube/danube_api_wire.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { classify } from "../cluster/errors/error-table.ts";
import { createRegistry, type Registry } from "./registry.ts";
import { createSchemaResolver, type SchemaResolver } from "./resolve.ts";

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
}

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
