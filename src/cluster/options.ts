import type { Interceptor } from "@connectrpc/connect";
import type { DanubeEvent } from "../events.ts";
import type { Backoff } from "../lib/backoff.ts";
import type { TlsSource } from "../transport/transport-options.ts";
import type { TokenSource } from "./auth/credentials.ts";

/** The validated connection options of `connect`, with defaults applied. */
export interface ClusterOptions {
  seeds: string[];
  /** Whether all seeds use TLS. */
  secure: boolean;
  tls: TlsSource | undefined;
  proxy: string | undefined;
  token: TokenSource | undefined;
  allowInsecure: boolean;
  gateway: boolean;
  mapBrokerUrl: ((url: string) => string) | undefined;
  attemptTimeoutMs: number;
  createTimeoutMs: number;
  sendTimeoutMs: number;
  backoff: Backoff;
  onEvent: ((event: DanubeEvent) => void) | undefined;
  interceptors: Interceptor[];
}
