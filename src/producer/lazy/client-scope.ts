import type { Cluster } from "../../cluster/cluster.ts";
import type { CloseOptions } from "../options.ts";
import type { ProducerStatus } from "../types.ts";

/** A lazy producer whose messages are waiting for its creation. */
export interface PendingProducer {
  status(): ProducerStatus;
  close(options: CloseOptions): Promise<void>;
}

/**
 * The part of a client within which promises and timers can be shared: the whole client, or one request of a Worker.
 */
export interface ClientScope {
  readonly cluster: Cluster;
  /** Aborts when the client closes. */
  readonly closing: AbortSignal;
  /** The client lists these producers in `status()`, and waits for them in `close()`. */
  readonly pending: Set<PendingProducer>;
}
