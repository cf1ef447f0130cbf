// Separate from election-watch.ts, so that programs without an admin client do not bundle its calls.

import { optionError } from "../lib/error-details.ts";
import type { Admin } from "./admin.ts";

/** Finds out when a topic can be unloaded without losing its owner. All consumers of an admin client share one. */
export interface ElectionWatch {
  /**
   * Queries the brokers, unless another caller just has. Brokers do not report when they started, so the watch
   * knows only what regular polls have shown. Rejects if the broker list is unavailable and a retry would not help.
   */
  poll(signal: AbortSignal): Promise<void>;
  /** Polls, and describes why an unload must wait. Resolves with `undefined` if it is safe. */
  findUnloadRisk(signal: AbortSignal): Promise<string | undefined>;
}

/** A registered symbol, because the admin client and the consumer may come from different copies of the package. */
export const electionWatchKey: unique symbol = Symbol.for("@danube-messaging/client/election-watch");

export function electionWatchOf({ brokers }: Admin): ElectionWatch {
  const watch = (Object(brokers) as { [electionWatchKey]?: ElectionWatch })[electionWatchKey];
  if (!watch) {
    throw optionError("admin", "must be a client returned by connectAdmin(), or a copy such as { ...admin }");
  }
  return watch;
}
