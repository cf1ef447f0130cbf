// Broker differences that do not affect the protocol version are listed in testing/versions/features.ts.

/**
 * A version of the Danube protocol. Each version is named after the Danube release that introduced it. The versions use
 * incompatible formats for the `CreateProducer` request. See `ConnectOptions.protocol`.
 */
export type Generation = "0.4" | "0.5" | "0.6";

/** All protocol versions, oldest first. */
export const generations: readonly Generation[] = ["0.4", "0.5", "0.6"];

/** The assumed protocol version of the cluster. Plain data, so that the requests of a Worker can share it. */
export interface ProtocolState {
  generation: Generation;
}

/** The newest protocol version. The client assumes this version until it detects a different one. */
export const latestGeneration: Generation = "0.6";
