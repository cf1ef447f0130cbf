import { authenticate } from "../../gen/danube_0_4/danube_api_wire.ts";
import { CallFailure, isStatusFailure } from "../transport/call-failure.ts";
import type { ExpiringToken } from "./auth/credentials.ts";
import type { BrokerClient } from "./connections/broker-client.ts";
import { directTarget } from "./connections/connection-pool.ts";
import { classify } from "./errors/error-table.ts";
import type { Seeds } from "./routing/seed-selector.ts";

export interface ApiKeyOptions {
  seeds: Seeds;
  brokers: BrokerClient;
  attemptTimeoutMs: number;
}

/**
 * Time to cache a token. Brokers do not report a token's lifetime, and the official clients for Danube 0.10 and earlier
 * assume one hour.
 */
const tokenTtlMs = 3_600_000;

/** Exchanges an API key for a token by calling Authenticate on the seeds. Requires Danube 0.10 or earlier. */
export function createApiKeyTokenProvider(
  apiKey: string,
  options: ApiKeyOptions,
): (signal: AbortSignal) => Promise<ExpiringToken> {
  const { seeds, brokers, attemptTimeoutMs: timeoutMs } = options;
  return async (signal) => {
    const limits = { timeoutMs, signal, withoutToken: true };
    const requestToken = (url: string) => brokers.unary(directTarget(url), authenticate, { apiKey }, limits);
    try {
      const { token } = await seeds.query(requestToken);
      return { token, expiresAtMs: Date.now() + tokenTtlMs };
    } catch (reason) {
      const { error, action } = classify("Authenticate", reason, "the API key");
      if (isStatusFailure(reason) && action === "fail") {
        throw error;
      }
      // The call that needs the token was never sent, whatever the outcome of Authenticate.
      const isTransient = reason instanceof CallFailure && action !== "fail";
      throw isTransient
        ? new CallFailure("unreachable", `cannot obtain a token: ${error.message}`, { cause: reason })
        : reason;
    }
  };
}
