import { type Clock, epochMs } from "./clock.ts";
import type { Application } from "./process.ts";

/** The only token that the service issues. Pass it to the cluster's `tokens` option. */
export const validToken = "valid-token";

/** An identity provider that applications reach over their network link. */
export class TokenService {
  /** Number of requests so far. */
  requests = 0;
  readonly #clock: Clock;
  readonly #lifetimeMs: number;
  readonly #outages = new Set<{ kind: OutageKind }>();

  constructor(clock: Clock, lifetimeMs: number) {
    this.#clock = clock;
    this.#lifetimeMs = lifetimeMs;
  }

  /** Returns the `token` option for a client in `application`. */
  tokenFor(application: Application): () => Promise<{ token: string; expiresAtMs: number }> {
    const { link } = application;
    return async () => {
      this.requests++;
      await application.sleep(link.up.latencyMs + link.down.latencyMs);
      const [outage] = this.#outages;
      if (outage?.kind === "hang") {
        return new Promise(() => {});
      }
      if (outage?.kind === "error" || link.isHung()) {
        throw new TypeError("fetch failed");
      }
      // An application that reads the token from an error response gets `undefined`.
      const token = (outage ? undefined : validToken) as string;
      return { token, expiresAtMs: Math.floor(epochMs + this.#clock.now + this.#lifetimeMs) };
    };
  }

  /** Starts an outage, and returns a function that ends it. */
  fail(kind: OutageKind = "error"): () => void {
    const outage = { kind };
    this.#outages.add(outage);
    return () => void this.#outages.delete(outage);
  }
}

/** How a request fails: the token function rejects, resolves without a token, or never settles. */
export type OutageKind = "error" | "no-token" | "hang";
