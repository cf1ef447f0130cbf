import type { Cluster } from "./cluster/cluster.ts";
import type { RegistryClient } from "./registry/registry-client.ts";

/** State shared by the producers, consumers and requesters of one client. */
export interface ClientContext {
  readonly options: {
    readonly seeds: readonly string[];
    readonly createTimeoutMs: number;
    readonly sendTimeoutMs: number;
    readonly maxMessageBytes: number;
  };
  readonly cluster: Cluster;
  readonly registry: RegistryClient;
  /** Aborts when `close()` starts closing the producers. Until then, running handlers may use the whole client. */
  readonly closing: AbortSignal;
}
