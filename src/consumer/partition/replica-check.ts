import type { Owner } from "../../cluster/routing/ownership.ts";
import type { SessionView } from "./interfaces.ts";
import type { Workaround } from "./workarounds/workaround.ts";

/**
 * While a consumer is disconnected, another replica may take over and handle messages. Their offsets then look like a
 * loss. Danube 0.17 and later tell whether such a replica is connected. On earlier versions, that replica shows itself
 * by taking the stream for a moment.
 */
export class ReplicaCheck implements Workaround {
  #wasDisconnected = false;

  onRetry({ options }: SessionView): void {
    this.#wasDisconnected = !options.isNameUnique;
  }

  async beforeSubscribe(
    { messages, driver, options, stream }: SessionView,
    owner: Owner,
    signal: AbortSignal,
  ): Promise<void> {
    const gaps = messages?.gaps;
    if (gaps?.next === undefined) {
      return;
    }
    if (this.#wasDisconnected) {
      gaps.onReconnect();
    }
    // A session that ends its own stream cannot tell whether another replica had just taken it.
    if (this.#wasDisconnected || (stream?.result?.kind === "renew" && !options.isNameUnique)) {
      // The Subscribe need not wait, because this consumer counts as connected only when its stream opens.
      // It must not overtake the query, so the lookup that has just found the owner is not repeated.
      driver.isConnected(owner, signal, owner.isAuthoritative).then(
        (isConnected) => isConnected && gaps.onOtherReplica(),
        () => {},
      );
    }
  }

  onOpen(): void {
    this.#wasDisconnected = false;
  }
}
