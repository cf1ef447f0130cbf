import type { BrokerClient } from "../../cluster/connections/broker-client.ts";
import { isBrokerLost } from "../../cluster/errors/disruption.ts";
import type { RetryWatch } from "../../cluster/errors/retry-watches.ts";
import { delay } from "../../lib/timers.ts";

const checkIntervalMs = 250;

/**
 * Calls `cancel` if no broker has responded yet, or as soon as the setup has lost a broker. A setup that no caller
 * awaits must not keep the process alive during an outage. Returns a function that stops checking.
 *
 * @param watch Holds the latest failure that the setup has retried.
 */
export function cancelWithoutBroker(
  brokers: Pick<BrokerClient, "status">,
  watch: RetryWatch | undefined,
  cancel: () => void,
): () => void {
  let cancelTimer: (() => void) | undefined;

  function check(): void {
    if (brokers.status().some(({ answered }) => answered) && !isBrokerLost(watch?.latestFailure)) {
      cancelTimer = delay(check, checkIntervalMs);
    } else {
      cancel();
    }
  }

  check();
  return () => cancelTimer?.();
}
