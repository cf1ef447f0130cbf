import { DanubeError, fullEntryRequiredError } from "../../errors.ts";
import { createFixedProtocol } from "../../protocol/fixed-protocol.ts";
import { registryDialect } from "../../protocol/v0-6.ts";
import { buildSchemas } from "../../registry/schema-calls.ts";
import type { TransportTable } from "../../transport/select-transport.ts";
import { latestGeneration } from "../../wire/generation.ts";
import type { Build } from "./build.ts";

/**
 * Returns a build that supports only publishing, and only to Danube 0.6 or later.
 *
 * @param fullEntry The entry point that error messages recommend for unsupported features.
 */
export function publishOnlyBuild(transports: TransportTable, fullEntry: string): Build {
  return {
    transports,
    checkOptions({ protocol = latestGeneration, telemetry }) {
      if (protocol !== latestGeneration) {
        throw new TypeError(
          `"protocol" cannot be "${protocol}" in this entry point; for Danube 0.5 and earlier, import from ${fullEntry}`,
        );
      }
      if (telemetry) {
        throw new TypeError(`"telemetry" is not available in this entry point; import from ${fullEntry}`);
      }
    },
    createProtocol: (options) =>
      createFixedProtocol(
        registryDialect(options),
        `the protocol of Danube 0.6 or later; for older brokers, import from ${fullEntry}`,
      ),
    createSchemas: () =>
      buildSchemas((name) => async () => {
        throw new DanubeError(
          "UNSUPPORTED",
          `schemas.${name} is not available in this entry point; import from ${fullEntry}`,
        );
      }),
    createConsumers: () => ({
      subscribe: async () => unsupported("subscribe"),
      open: [],
      opening: [],
      close: () => undefined,
    }),
    createRequesters: () => ({
      create: async () => unsupported("createRequester"),
      cancel() {},
      close: () => undefined,
    }),
    createHealth: ({ ready }) => ({ ready, health: () => unsupported("health") }),
    hasSubscription: async () => unsupported("subscribe"),
    cancel: async () => unsupported("cancel"),
  };
}

function unsupported(name: string): never {
  throw fullEntryRequiredError(`${name}()`);
}
