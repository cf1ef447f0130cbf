import { DanubeError } from "../errors.ts";
import { withDetails } from "../lib/error-details.ts";
import { isAnswer } from "../transport/call-failure.ts";
import { newest } from "../wire/generation.ts";
import type { Dialect } from "./dialect.ts";
import type { Protocol } from "./protocol.ts";
import { isForeign, isUnknownCall, onlyLater } from "./version-mismatch.ts";

/** Creates a protocol layer with a fixed version. `why` completes the message "the broker does not understand". */
export function createOneGeneration(dialect: Dialect, why: string): Protocol {
  return {
    async speak(_, work) {
      try {
        return await work(dialect);
      } catch (reason) {
        // An unimplemented call may have been added later within the same protocol version.
        const missing = isAnswer(reason) && isUnknownCall(reason) && dialect.generation === newest;
        if (!isForeign(reason) || missing || (reason as Error).cause === onlyLater) {
          throw reason;
        }
        throw withDetails(new DanubeError("PROTOCOL", `the broker does not understand ${why}`, { cause: reason }), {
          options: ["protocol"],
        });
      }
    },
    generation: () => dialect.generation,
  };
}
