import { DanubeError } from "../errors.ts";
import { withDetails } from "../lib/error-details.ts";
import { isStatusFailure } from "../transport/call-failure.ts";
import { latestGeneration } from "../wire/generation.ts";
import type { Dialect } from "./dialect.ts";
import type { Protocol } from "./protocol.ts";
import { isUnknownCall, isVersionMismatch, requiresNewerProtocol } from "./version-mismatch.ts";

/**
 * Creates a protocol layer with a fixed version. `description` completes the message "the broker does not understand".
 */
export function createFixedProtocol(dialect: Dialect, description: string): Protocol {
  return {
    async withDialect(_, operation) {
      try {
        return await operation(dialect);
      } catch (reason) {
        // An unimplemented call may have been added later within the same protocol version.
        const isUnimplemented =
          isStatusFailure(reason) && isUnknownCall(reason) && dialect.generation === latestGeneration;
        if (!isVersionMismatch(reason) || isUnimplemented || (reason as Error).cause === requiresNewerProtocol) {
          throw reason;
        }
        throw withDetails(
          new DanubeError("PROTOCOL", `the broker does not understand ${description}`, { cause: reason }),
          {
            options: ["protocol"],
          },
        );
      }
    },
    generation: () => dialect.generation,
  };
}
