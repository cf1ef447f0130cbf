import type { Generation, ProtocolState } from "../wire/generation.ts";
import { createDetectingProtocol } from "./detecting-protocol.ts";
import type { Dialect } from "./dialect.ts";
import { createOneGeneration } from "./one-generation.ts";
import type { Protocol } from "./protocol.ts";
import { reliableOptionsDialect } from "./v0-4.ts";
import { plainDispatchDialect } from "./v0-5.ts";
import { type RegistryDialectOptions, registryDialect } from "./v0-6.ts";

interface ProtocolOptions extends RegistryDialectOptions {
  /** Given by the user: nothing is found out then. */
  told: Generation | undefined;
  /** Where several clients share what is believed. */
  protocolState?: ProtocolState | undefined;
  attemptTimeoutMs: number;
}

/** Makes what brokers are spoken to with. Throws `TypeError` for a generation that is not spoken. */
export type CreateProtocol = (options: ProtocolOptions) => Protocol;

/** A dialect for each generation. */
function createDialects(options: RegistryDialectOptions): Readonly<Record<Generation, Dialect>> {
  return {
    "0.4": reliableOptionsDialect(options),
    "0.5": plainDispatchDialect(options),
    "0.6": registryDialect(options),
  };
}

/** Brokers of every generation. */
export const everyGeneration: CreateProtocol = (options) => {
  const { told } = options;
  const dialects = createDialects(options);
  return told === undefined
    ? createDetectingProtocol({ ...options, dialects })
    : createOneGeneration(dialects[told], `"protocol" ${told}; omit it to detect the version`);
};
