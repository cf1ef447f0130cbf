import type { Cluster } from "../cluster/cluster.ts";
import type { BrokerClient } from "../cluster/connections/broker-client.ts";
import { isBrokerLost } from "../cluster/errors/disruption.ts";
import type { RetryWatch } from "../cluster/errors/retry-watches.ts";
import { timeLimit } from "../lib/timeout.ts";
import { delay } from "../lib/timers.ts";
import { CallFailure } from "../transport/call-failure.ts";
import type { TopicSpec } from "./create-topic.ts";

const checkIntervalMs = 250;
/** Independent of the caller's timeout, which may be what was too short. */
const timeoutMs = 30_000;

/**
 * Runs a setup that outlasts its caller, and continues while the client closes. If it times out or loses a broker, it
 * rejects with a `CallFailure` that invites a retry.
 */
export async function runUnattended<T>(
  { brokers, retries, closed }: Cluster,
  { topic, subject }: TopicSpec,
  setUp: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const controller = new AbortController();
  const watch = retries.watch(topic, subject);
  const stopChecking = cancelWithoutBroker(brokers, watch, () => controller.abort());
  const { signal, end } = timeLimit(timeoutMs, closed, controller.signal);
  try {
    const setup = setUp(signal);
    brokers.keepOpenUntil(setup);
    return await setup;
  } catch (cause) {
    throw signal.aborted ? new CallFailure("refused", `${topic} is being created`, { cause }) : cause;
  } finally {
    end();
    stopChecking();
    watch.stop();
  }
}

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
