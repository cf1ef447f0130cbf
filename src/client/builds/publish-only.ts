import { DanubeError, fullEntryRequiredError } from "../../errors.ts";
import { buildSchemas } from "../../registry/schema-calls.ts";
import type { TransportTable } from "../../transport/select-transport.ts";
import type { Build } from "./build.ts";

/**
 * Returns a build that supports only publishing.
 *
 * @param fullEntry The entry point that error messages recommend for unsupported features.
 */
export function publishOnlyBuild(transports: TransportTable, fullEntry: string): Build {
  return {
    transports,
    checkOptions({ telemetry }) {
      if (telemetry) {
        throw new TypeError(`"telemetry" is not available in this entry point; import from ${fullEntry}`);
      }
    },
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
    cancel: async () => unsupported("cancel"),
  };
}

function unsupported(name: string): never {
  throw fullEntryRequiredError(`${name}()`);
}
