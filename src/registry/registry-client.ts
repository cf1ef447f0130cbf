import type { SchemaReference } from "../../gen/danube/danube_api_wire.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { judge } from "../cluster/error-table.ts";
import { createRegistry, type Registry } from "./registry.ts";
import { createSchemaResolver, type SchemaResolver } from "./resolve.ts";

/** A client's access to the schema registry, with a cache of resolved schemas. */
export interface RegistryClient {
  readonly registry: Registry;
  readonly resolver: SchemaResolver;
  /**
   * Creates a producer by calling `create` with the schema reference for CreateProducer. `isNew` means that the call
   * may also create the topic.
   */
  createProducer<T>(
    reference: SchemaReference,
    topic: string,
    isNew: boolean,
    create: (reference: SchemaReference) => Promise<T>,
  ): Promise<T>;
}

/** Performs no I/O. */
export function createRegistryClient(cluster: Cluster): RegistryClient {
  const registry = createRegistry(cluster);
  const resolver = createSchemaResolver(registry, cluster.events, cluster.sweeper);
  return {
    registry,
    resolver,
    async createProducer(reference, topic, isNew, create) {
      const attempt = () =>
        create(unmistakable(reference)).catch((reason) => {
          if (judge("CreateProducer", reason, topic).error.code === "SCHEMA_NOT_FOUND") {
            resolver.changed(reference.subject);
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
 * Makes a reference that 0.5 brokers ignore. They read a bytes field where the pinned version is, and would otherwise
 * treat the subject as the name of a bytes schema. Brokers 0.6 or later see no change: the last field of a oneof wins.
 */
function unmistakable(reference: SchemaReference): SchemaReference {
  return { pinnedVersion: 1, ...reference };
}
