import { checkInteger } from "../lib/check.ts";
import { optionError } from "../lib/error-details.ts";

/** The number of unacknowledged messages that brokers allow in a partition, unless the subscription has its own limit. */
export const defaultWindow = 10;
export const maxWindow = 10_000;

export function checkWindow(name: string, size: number, dispatch?: "reliable" | "non-reliable"): void {
  checkInteger(name, size, 1, maxWindow);
  if (dispatch === "non-reliable") {
    throw optionError(name, "requires reliable dispatch, because non-reliable topics have no acknowledgements");
  }
}
