import type { EventLog } from "../events.ts";
import type { DanubeStatus } from "./danube.ts";

/** Returns the fields of `status()` that are derived from the event log. */
export function historyOf({
  count,
  tally,
  warnings,
  recent,
}: EventLog): Pick<DanubeStatus, "counters" | "warnings" | "events"> {
  return {
    counters: {
      lookups: tally.lookups,
      transports: tally.transports,
      disconnected: count("disconnected"),
      ownersFound: count("owner-found"),
      ownersLost: count("owner-lost"),
      retries: count("retrying"),
      recoveries: count("recovered"),
      messagesAcknowledged: tally.acknowledged,
      messagesFailed: tally.failed,
    },
    warnings: warnings(),
    events: recent(),
  };
}
