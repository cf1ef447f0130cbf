import type { Generation, ProtocolState } from "../wire/generation.ts";
import { createDetectingProtocol } from "./detecting-protocol.ts";
import type { Dialect } from "./dialect.ts";
import { createFixedProtocol } from "./fixed-protocol.ts";
import type { Protocol } from "./protocol.ts";
import { reliableOptionsDialect } from "./v0-4.ts";
import { plainDispatchDialect } from "./v0-5.ts";
import { type RegistryDialectOptions, registryDialect } from "./v0-6.ts";

interface ProtocolOptions extends RegistryDialectOptions {
  /** The version set by the user, which disables detection. */
  fixedGeneration: Generation | undefined;
  /** Lets several clients share the detected version. */
  protocolState?: ProtocolState | undefined;
  attemptTimeoutMs: number;
}

/** Creates the protocol layer. Throws `TypeError` for an unsupported protocol version. */
export type CreateProtocol = (options: ProtocolOptions) => Protocol;

function createDialects(options: RegistryDialectOptions): Readonly<Record<Generation, Dialect>> {
  return {
    "0.4": reliableOptionsDialect(options),
    "0.5": plainDispatchDialect(options),
    "0.6": registryDialect(options),
  };
}

/** Creates a protocol layer that supports all protocol versions. */
export const createMultiVersionProtocol: CreateProtocol = (options) => {
  const { fixedGeneration } = options;
  const dialects = createDialects(options);
  return fixedGeneration === undefined
    ? createDetectingProtocol({ ...options, dialects })
    : createFixedProtocol(dialects[fixedGeneration], `"protocol" ${fixedGeneration}; omit it to detect the version`);
};
