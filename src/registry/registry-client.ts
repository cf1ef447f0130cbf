import { getSchema } from "../../gen/danube_schema/schema_registry_wire.ts";
import type { Cluster } from "../cluster/cluster.ts";
import type { Target } from "../cluster/connections/connection-pool.ts";
import { timeLimit } from "../lib/timeout.ts";
import { isStatusFailure } from "../transport/call-failure.ts";
import * as Code from "../wire/code.ts";
import { createRegistry, type Registry } from "./registry.ts";
import { createSchemaResolver, type ResolvedSchema, type SchemaResolver } from "./resolve.ts";

/** A client's access to the schema registry, with a cache of resolved schemas. */
export interface RegistryClient {
  readonly registry: Registry;
  readonly resolver: SchemaResolver;
  /**
   * Whether a broker reports that the version does not exist, or has another subject or definition, as after a loss of
   * the registry's data. Resolves with `false` if the query fails or takes more than a second.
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
    isStale({ schemaId, version, fingerprint, reference: { subject } }, broker) {
      // Independent of the caller's signal, because an aborted check would confirm a stale ID.
      const { signal, end } = timeLimit(staleCheckTimeoutMs, cluster.closed);
      return cluster.brokers
        .unary(broker, getSchema, { schemaId, version }, { timeoutMs: cluster.attemptTimeoutMs, signal })
        .then((stored) => stored.subject !== subject || stored.fingerprint !== fingerprint)
        .catch((reason) => isStatusFailure(reason) && reason.status === Code.NotFound)
        .finally(end);
    },
  };
}
