import { HealthCheckRequest_ClientType as ClientType, healthCheck } from "../../../gen/danube/danube_api_wire.ts";
import { DanubeError, isDanubeError } from "../../errors.ts";
import { hedge } from "../../lib/hedge.ts";
import { timeLimit } from "../../lib/timeout.ts";
import type { BrokerClient } from "../connections/broker-client.ts";
import { directTarget } from "../connections/connection-pool.ts";
import { classify } from "../errors/error-table.ts";
import { hedgeDelayMs } from "../routing/seed-selector.ts";

/**
 * Sends a HealthCheck to each of `seeds` in order, and resolves when one of them responds. Every broker responds to a
 * HealthCheck for an unknown producer ID, and the call requires authentication but no permission. The `closing` signal
 * aborts the check.
 */
export async function waitForAnySeed(
  seeds: readonly string[],
  brokers: BrokerClient,
  timeoutMs: number,
  closing: AbortSignal,
): Promise<void> {
  const request = { client: ClientType.Producer, id: 0n };
  // The call to the last seed starts only after a delay for each earlier seed, and may then wait for a token. The
  // overall limit allows for both, so that each call can report its own timeout.
  const limit = timeLimit(2 * timeoutMs + seeds.length * hedgeDelayMs, closing);
  const { signal } = limit;
  const check = (url: string) => brokers.unary(directTarget(url), healthCheck, request, { timeoutMs, signal });
  try {
    await hedge(seeds, check, { hedgeDelayMs, isFinal: isUnsupported });
  } catch (reason) {
    if (isUnsupported(reason)) {
      throw reason;
    }
    const errors = (reason as AggregateError).errors.map(
      (failure) => classify("HealthCheck", failure, "the client").error,
    );
    // Prefer a transient error: it shows the caller that a retry is worthwhile.
    const primaryError = errors.find((error) => error.retryable) ?? (errors[0] as DanubeError);
    const code = primaryError.code === "TIMEOUT" || limit.isExpired() ? "UNAVAILABLE" : primaryError.code;
    const message = `no broker is responding: ${errors.map((error) => error.message).join("; ")}`;
    throw new DanubeError(code, message, {
      cause: errors.length > 1 ? new AggregateError(errors, message) : primaryError,
    });
  } finally {
    // Cancel the calls that are still in flight.
    limit.end();
  }
}

/** Lookups do not pass over a seed that the client rejects, so neither does this check. */
function isUnsupported(reason: unknown): boolean {
  return isDanubeError(reason) && reason.code === "UNSUPPORTED";
}
