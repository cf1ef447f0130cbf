import { Code, ConnectError } from "@connectrpc/connect";
import { has, type Version } from "../protocol/features.ts";
import type { Failures } from "./errors.ts";
import type { BrokerOptions } from "./types.ts";

/**
 * Authenticates clients for all brokers of a cluster. Danube 0.10 and earlier treat the whole header as the token, so
 * they reject the `Bearer` prefix that their own clients send. Real brokers that implement the API key exchange reject
 * every key, but the embedded broker accepts the keys in the `apiKeys` option.
 */
export interface AcceptedCredentials {
  /** Throws unless the `authorization` header is valid. */
  check(authorization: string | undefined): void;
  /** Exchanges an API key for a new token. */
  exchange(apiKey: string): string;
}

export function createAcceptedCredentials(
  options: BrokerOptions,
  version: Version,
  failures: Failures,
): AcceptedCredentials {
  const { tokens, apiKeys = [] } = options;
  const everybody = tokens === undefined && options.apiKeys === undefined;
  const alone = has(version, "tokenAlone");
  const header = (token: string) => (alone ? token : `Bearer ${token}`);
  const good = new Set(tokens?.map(header));
  const missing = alone ? "Authorization token is missing" : "Authentication credentials are missing";

  return {
    check(authorization) {
      if (everybody) {
        return;
      }
      if (authorization === undefined) {
        throw new ConnectError(missing, Code.Unauthenticated);
      }
      if (!good.has(authorization)) {
        throw new ConnectError("Invalid token", Code.Unauthenticated);
      }
    },
    exchange(apiKey) {
      if (!apiKeys.includes(apiKey)) {
        throw failures.of("Invalid API key", Code.InvalidArgument);
      }
      const token = crypto.randomUUID();
      good.add(header(token));
      return token;
    },
  };
}
