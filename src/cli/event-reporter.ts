import type { DanubeEvent } from "../events.ts";
import { detailsOf } from "../lib/error-details.ts";
import { causesOf, toCliMessage } from "./error-messages.ts";
import { cliName } from "./invocation.ts";
import { printError } from "./output.ts";

/**
 * Returns a client event listener that prints warnings to standard error. It also reports unreachable brokers about
 * half a second after the first failure, because calls keep retrying for `timeoutMs` before they reject.
 */
export function createEventReporter(
  timeoutMs: number = 60_000,
  report: (line: string) => void = (line) => printError(`danube: ${line}`),
): (event: DanubeEvent) => void {
  let hasConnected = false;
  let isReported = false;
  return (event) => {
    // A user who ends a command wants no more messages.
    if (detailsOf(event).lostAtClose) {
      return;
    }
    if (event.type === "connected") {
      if (isReported) {
        report(`connected to ${event.url}`);
      }
      hasConnected = true;
      isReported = false;
    } else if (event.type === "retrying") {
      const { attempt, error } = event;
      // Do not report the first three retries (about 300 ms in total), because the broker may still be starting.
      if (!hasConnected && !isReported && attempt > 3 && error.code === "UNAVAILABLE") {
        isReported = true;
        const reason = error.cause instanceof Error ? error.cause.message : error.message;
        report(`${reason}; retrying for up to ${timeoutMs / 1_000} s${hintFor(error)}`);
      }
    } else if (event.type === "warning" && !(event.code === "NO_BROKER_ANSWERS" && isReported)) {
      isReported ||= event.code === "NO_BROKER_ANSWERS";
      report(toCliMessage(event));
    }
  };
}

function hintFor(error: unknown): string {
  return causesOf(error).some((cause) => detailsOf(cause).unreachableUrl === "http://127.0.0.1:6650")
    ? `\n(run \`${cliName} broker\` to start a development broker, or pass --broker)`
    : "";
}
