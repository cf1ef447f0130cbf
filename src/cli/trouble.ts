import type { DanubeEvent } from "../events.ts";
import { detailsOf } from "../lib/error-details.ts";
import { self } from "./called.ts";
import { printError } from "./output.ts";
import { causesOf, inFlags } from "./wording.ts";

/**
 * A listener of a client's events that tells on standard error what a user at a terminal wants to know: every warning, and that no broker answers,
 * half a second after the first failure. Calls go on trying for `timeoutMs`, and would say so only then.
 */
export function tellTrouble(
  timeoutMs: number = 60_000,
  tell: (line: string) => void = (line) => printError(`danube: ${line}`),
): (event: DanubeEvent) => void {
  let hasAnswered = false;
  let isTold = false;
  return (event) => {
    if (event.type === "connected") {
      if (isTold) {
        tell(`${event.url} answers`);
      }
      hasAnswered = true;
      isTold = false;
    } else if (event.type === "retrying") {
      const { attempt, error } = event;
      // The waits before were a third of a second in all: a broker that is just starting up is nothing to tell.
      if (!hasAnswered && !isTold && attempt > 3 && error.code === "UNAVAILABLE") {
        isTold = true;
        const reason = error.cause instanceof Error ? error.cause.message : error.message;
        tell(`${reason}; trying again, for up to ${timeoutMs / 1_000} s${adviceFor(error)}`);
      }
    } else if (event.type === "warning" && !(event.code === "NO_BROKER_ANSWERS" && isTold)) {
      isTold ||= event.code === "NO_BROKER_ANSWERS";
      tell(inFlags(event));
    }
  };
}

function adviceFor(error: unknown): string {
  return causesOf(error).some((cause) => detailsOf(cause).unreachableUrl === "http://127.0.0.1:6650")
    ? `\n(\`${self} broker\` runs one for development there; --broker names others)`
    : "";
}
