import type { SchemaReference } from "../../gen/danube/danube_api_wire.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { judge } from "../cluster/error-table.ts";
import { createRegistry, type Registry } from "./registry.ts";
import { createSchemaResolver, type SchemaResolver } from "./resolve.ts";

/** The schema registry as one client uses it, with a cache of resolved schemas. */
export interface RegistryClient {
  readonly registry: Registry;
  readonly resolver: SchemaResolver;
  /** Makes a producer of `topic` by `create`, which is called with what CreateProducer says of the schema. `isNew`: the topic may be. */
  createProducer<T>(
    reference: SchemaReference,
    topic: string,
    isNew: boolean,
    create: (reference: SchemaReference) => Promise<T>,
  ): Promise<T>;
}

/** Does no I/O yet. */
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
      // A topic that a standalone broker creates has no subject yet; the second to come ties it to its own.
      return isNew ? attempt() : created;
    },
  };
}

/**
 * The same reference to brokers from 0.6 on, of a oneof's fields the last counts, and nothing at all to those of 0.5: they read
 * bytes where the pinned version is, and would otherwise take the subject for the name of a schema of bytes.
 */
function unmistakable(reference: SchemaReference): SchemaReference {
  return { pinnedVersion: 1, ...reference };
}
