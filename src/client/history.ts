import type { EventLog } from "../events.ts";
import { makeSerializable } from "../lib/bigint-json.ts";
import type { DanubeStatus } from "./danube.ts";

/** Returns the fields of `status()` that are derived from the event log. */
export function historyOf({
  count,
  tally,
  warnings,
  recent,
}: EventLog): Pick<DanubeStatus, "counters" | "warnings" | "events"> {
  return {
    counters: makeSerializable({
      lookups: tally.lookups,
      transports: tally.transports,
      disconnected: count("disconnected"),
      ownersFound: count("owner-found"),
      ownersLost: count("owner-lost"),
      retries: count("retrying"),
      recoveries: count("recovered"),
      messagesAcknowledged: BigInt(tally.acknowledged),
      messagesFailed: BigInt(tally.failed),
    }),
    warnings: warnings(),
    events: recent(),
  };
}
