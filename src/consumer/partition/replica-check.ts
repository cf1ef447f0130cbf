import type { Owner } from "../../cluster/routing/ownership.ts";
import type { SessionView } from "./interfaces.ts";

/**
 * While a consumer is disconnected, another replica may take over and handle messages. Their offsets then look like a
 * loss. Call this before each Subscribe, which would disconnect that replica.
 *
 * @param wasDisconnected Whether an attempt has failed since the last stream opened.
 */
export function checkForReplica(
  { messages, driver, options, stream }: SessionView,
  owner: Owner,
  wasDisconnected: boolean,
  signal: AbortSignal,
): void {
  const gaps = messages?.gaps;
  if (gaps?.next === undefined || options.isNameUnique) {
    return;
  }
  if (wasDisconnected) {
    gaps.onReconnect();
  }
  // A session that ends its own stream cannot tell whether another replica had just taken it.
  if (wasDisconnected || stream?.result?.kind === "resubscribe") {
    // The Subscribe need not wait, because this consumer counts as connected only when its stream opens.
    // It must not overtake the query, so the lookup that has just found the owner is not repeated.
    driver.isConnected(owner, signal, owner.isAuthoritative).then(
      (isConnected) => isConnected && gaps.onOtherReplica(),
      () => {},
    );
  }
}
