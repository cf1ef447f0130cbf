import { DanubeError } from "../errors.ts";
import { withDetails } from "../lib/error-details.ts";
import { isAnswer } from "../transport/call-failure.ts";
import { newest } from "../wire/generation.ts";
import type { Dialect } from "./dialect.ts";
import { isForeign, isUnknownCall, onlyLater } from "./other-generation.ts";
import type { Protocol } from "./protocol.ts";

/** One dialect, and nothing is found out. `why`: what is said of a broker that does not understand it. */
export function createOneGeneration(dialect: Dialect, why: string): Protocol {
  return {
    async speak(_, work) {
      try {
        return await work(dialect);
      } catch (reason) {
        // A call that is missing may also be one that came later in the same generation.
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
