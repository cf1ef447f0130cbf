// What else differs between versions has ranges of its own: protocol/features.ts.

/**
 * The protocol of the brokers, named by its first version; see `ConnectOptions.protocol`. No broker can read the
 * CreateProducer of another protocol.
 */
export type Generation = "0.4" | "0.5" | "0.6";

/** All of them, the oldest first. */
export const generations: readonly Generation[] = ["0.4", "0.5", "0.6"];

/** The generation that the cluster is believed to be of: plain, for the requests of a Worker to share. */
export interface ProtocolState {
  generation: Generation;
}

/** Until a broker shows otherwise. */
export const newest: Generation = "0.6";
