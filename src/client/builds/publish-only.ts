import { DanubeError, inFullEntries } from "../../errors.ts";
import { createOneGeneration } from "../../protocol/one-generation.ts";
import { registryDialect } from "../../protocol/v0-6.ts";
import { schemasBy } from "../../registry/schema-calls.ts";
import type { TransportTable } from "../../transport/select-transport.ts";
import { newest } from "../../wire/generation.ts";
import type { Build } from "./build.ts";

/** A client that only publishes, to Danube 0.6 or later. Its errors for everything else point to `fullEntry`. */
export function publishOnlyBuild(transports: TransportTable, fullEntry: string): Build {
  return {
    transports,
    checkOptions({ protocol = newest, telemetry }) {
      if (protocol !== newest) {
        throw new TypeError(
          `"protocol" cannot be "${protocol}" here: brokers before 0.6 are spoken to by ${fullEntry}`,
        );
      }
      if (telemetry) {
        throw new TypeError(`"telemetry" is not available in this entry point; import from ${fullEntry}`);
      }
    },
    createProtocol: (options) =>
      createOneGeneration(
        registryDialect(options),
        `what brokers from 0.6 on do: it is older, and spoken to by ${fullEntry}`,
      ),
    createSchemas: () =>
      schemasBy((name) => async () => {
        throw new DanubeError("UNSUPPORTED", `schemas.${name} is in ${fullEntry}`);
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
    createHealth: () => () => unsupported("health"),
    cancel: async () => unsupported("cancel"),
  };
}

function unsupported(name: string): never {
  throw inFullEntries(`${name}()`);
}
