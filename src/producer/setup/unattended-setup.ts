import type { BrokerClient } from "../../cluster/connections/broker-client.ts";
import { isBrokerLost } from "../../cluster/errors/disruption.ts";
import type { RetryWatch } from "../../cluster/errors/retry-watches.ts";
import type { ClientContext } from "../../context.ts";
import { delay } from "../../lib/timers.ts";
import type { ResolvedProducerOptions } from "../options.ts";

const checkIntervalMs = 250;
/** The caller's timeout may be what was too short. */
const minTimeoutMs = 5_000;

/**
 * Runs a setup that outlasts its caller, and continues while the client closes. The setup is canceled if it loses a
 * broker.
 */
export async function runUnattended(
  context: ClientContext,
  options: ResolvedProducerOptions,
  setUp: (context: ClientContext, options: ResolvedProducerOptions & { signal: AbortSignal }) => Promise<void>,
): Promise<void> {
  const { brokers, retries, closed, waitUntil } = context.cluster;
  const controller = new AbortController();
  const watch = retries.watch(options.topic, options.schema.subject);
  const stopChecking = cancelWithoutBroker(brokers, watch, () => controller.abort());
  const limits = { createTimeoutMs: Math.max(options.createTimeoutMs, minTimeoutMs), signal: controller.signal };
  try {
    const setup = setUp({ ...context, closing: closed }, { ...options, ...limits });
    waitUntil?.(setup);
    await setup;
  } finally {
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
