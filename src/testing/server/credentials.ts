import { Code, ConnectError } from "@connectrpc/connect";
import type { BrokerOptions } from "../types.ts";
import type { BrokerErrors } from "../versions/errors.ts";
import { hasFeature, type Version } from "../versions/features.ts";

/**
 * Authenticates clients for all brokers of a cluster. Danube 0.10 and earlier treat the whole header as the token, so
 * they reject the `Bearer` prefix that their own clients send. Real brokers that implement the API key exchange reject
 * every key, but the embedded broker accepts the keys in the `apiKeys` option.
 */
export interface Authenticator {
  /** Throws unless the `authorization` header is valid. */
  check(authorization: string | undefined): void;
  /** Exchanges an API key for a new token. */
  exchange(apiKey: string): string;
}

export function createAuthenticator(options: BrokerOptions, version: Version, errors: BrokerErrors): Authenticator {
  const { tokens, apiKeys = [] } = options;
  const isAuthDisabled = tokens === undefined && options.apiKeys === undefined;
  const usesBareToken = hasFeature(version, "bareToken");
  const toHeader = (token: string) => (usesBareToken ? token : `Bearer ${token}`);
  const validHeaders = new Set(tokens?.map(toHeader));
  const missingCredentialsMessage = usesBareToken
    ? "Authorization token is missing"
    : "Authentication credentials are missing";

  return {
    check(authorization) {
      if (isAuthDisabled) {
        return;
      }
      if (authorization === undefined) {
        throw new ConnectError(missingCredentialsMessage, Code.Unauthenticated);
      }
      if (!validHeaders.has(authorization)) {
        throw new ConnectError("Invalid token", Code.Unauthenticated);
      }
    },
    exchange(apiKey) {
      if (!apiKeys.includes(apiKey)) {
        throw errors.create("Invalid API key", Code.InvalidArgument);
      }
      const token = crypto.randomUUID();
      validHeaders.add(toHeader(token));
      return token;
    },
  };
}
