import type { DanubeEvent } from "../events.ts";
import { detailsOf } from "../lib/error-details.ts";
import { causesOf, inFlags } from "./error-messages.ts";
import { self } from "./invocation.ts";
import { printError } from "./output.ts";

/**
 * Returns a client event listener that prints warnings to standard error. It also reports unreachable brokers about
 * half a second after the first failure, because calls keep retrying for `timeoutMs` before they reject.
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
        tell(`connected to ${event.url}`);
      }
      hasAnswered = true;
      isTold = false;
    } else if (event.type === "retrying") {
      const { attempt, error } = event;
      // Do not report the first three retries (about 300 ms in total), because the broker may still be starting.
      if (!hasAnswered && !isTold && attempt > 3 && error.code === "UNAVAILABLE") {
        isTold = true;
        const reason = error.cause instanceof Error ? error.cause.message : error.message;
        tell(`${reason}; retrying for up to ${timeoutMs / 1_000} s${adviceFor(error)}`);
      }
    } else if (event.type === "warning" && !(event.code === "NO_BROKER_ANSWERS" && isTold)) {
      isTold ||= event.code === "NO_BROKER_ANSWERS";
      tell(inFlags(event));
    }
  };
}

function adviceFor(error: unknown): string {
  return causesOf(error).some((cause) => detailsOf(cause).unreachableUrl === "http://127.0.0.1:6650")
    ? `\n(run \`${self} broker\` to start a development broker, or pass --broker)`
    : "";
}
