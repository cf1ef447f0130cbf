import type { Interceptor } from "@connectrpc/connect";
import { isToken, type TokenSource, tokenRequirements } from "../cluster/auth/credentials.ts";
import { isLoopback } from "../cluster/names/broker-url.ts";
import type { ClusterOptions } from "../cluster/options.ts";
import { resolveSeeds } from "../cluster/routing/brokers-option.ts";
import type { DanubeEvent } from "../events.ts";
import { type Backoff, type BackoffOptions, exponentialBackoff } from "../lib/backoff.ts";
import {
  checkBoolean,
  checkFunction,
  checkIfDefined,
  checkInteger,
  checkNonEmptyString,
  checkOneOf,
  checkOptions,
} from "../lib/check.ts";
import { classOf } from "../lib/cross-realm.ts";
import { optionError } from "../lib/error-details.ts";
import { syncResult } from "../lib/user-callbacks.ts";
import type { ProducerCache } from "../producer/cache/snapshot.ts";
import { tlsOptionNames } from "../transport/dial/check-tls.ts";
import { type TransportFactory, type TransportName, transportNames } from "../transport/select-transport.ts";
import type { TlsSource } from "../transport/transport-options.ts";
import type { Telemetry, TelemetryOptions } from "./telemetry.ts";

/** Options for {@link connect}. Only `brokers` is required. */
export interface ConnectOptions {
  /**
   * Addresses of the bootstrap brokers, as an array or a comma-separated string. Each address has the form
   * `"http://host:6650"`, `"https://host:6650"` or `"host:6650"`. An address without a scheme uses HTTPS if `tls` is
   * set, and HTTP otherwise.
   *
   * The client tries the addresses in order. It discovers the rest of the cluster from any one broker. List all brokers
   * so that the client can start even if some of them are down.
   */
  brokers: string | readonly string[];
  /**
   * TLS settings for `https://` brokers. Default: the runtime's CAs and no client certificate.
   *
   * The client reads the settings for each new connection. Changes do not affect open connections. To rotate
   * certificates, mutate the object or use a function. The function can return the whole object or a single setting,
   * as in `ca: () => readFile(path)`. If the function fails, the client retries as it would for an unavailable broker.
   *
   * A function is also retried if it exceeds half of the client's shortest timeout (5 s by default). A custom transport
   * receives the settings only when it is created.
   *
   * Keys can be PKCS #8, PKCS #1 or SEC 1, plain or encrypted. Deno 2.9 cannot decrypt `PBE-SHA1-3DES`, and Bun 1.4
   * cannot decrypt scrypt. Invalid PEM, an empty `ca`, a mismatched key or a wrong passphrase causes a `TypeError`.
   *
   * The client offers `h2` via ALPN, and uses HTTP/2 even if the server selects no protocol, as some proxies do.
   */
  tls?: TlsSource | undefined;
  /**
   * URL of an HTTP CONNECT proxy for all connections. Use the form `"http://host:port"` or
   * `"http://user:password@host:port"`. Credentials must be percent-encoded.
   *
   * The proxy resolves broker host names. Environment variables such as `HTTPS_PROXY` and `NO_PROXY` are ignored. This
   * option is supported only for socket connections on Node, Deno and Bun.
   *
   * It requires the `"socket"` or `"node"` transport. HTTP 407 maps to `UNAUTHENTICATED`, and HTTP 403 to
   * `PERMISSION_DENIED`. If the server is not an HTTP proxy, calls fail with `PROTOCOL`.
   */
  proxy?: string | undefined;
  /**
   * The JWT to send with every call, or a function that returns the JWT. The function can also return an
   * {@link ExpiringToken} to specify the expiry time. The token is sent in the `authorization: Bearer …` header.
   *
   * The client caches the function's result. It refreshes the token 5 s before expiry, and when a broker responds with
   * `UNAUTHENTICATED`. Concurrent calls share one refresh. If a refresh fails, the client uses the old token until it
   * expires.
   *
   * If the function throws or hangs, calls retry until their timeout, and open subscriptions retry indefinitely. After
   * three consecutive failures, the client calls the function at most four times per second.
   *
   * This option is equivalent to `with_token` in the Rust client and `WithTokenSupplier` in the Go client.
   *
   * An unusable result is retried only if the function has returned a token before. `ready()` does not retry, and an
   * admin call does not retry a function that hangs. The client follows no HTTP redirects, which could leak the token.
   */
  token?: TokenSource | undefined;
  /** Allows the client to send `token` over unencrypted connections to remote hosts. Default: `false`. */
  allowInsecure?: boolean | undefined;
  /**
   * The name of a built-in transport, or a function that creates a Connect transport for a broker URL. A custom
   * transport can have a `close` method. It can also reject calls with {@link CallFailure} to report the exact kind of
   * failure. Default: `"auto"`.
   */
  transport?: TransportName | TransportFactory | undefined;
  /**
   * Sends every call to the URL in `brokers`. That URL must point to a gateway that routes calls using the
   * `x-danube-broker-url` header. You do not need this option if the brokers advertise the gateway with
   * `--connect-url`. Default: `false`.
   */
  gateway?: boolean | undefined;
  /**
   * Rewrites the URLs that brokers advertise. Use this option if the client cannot reach the advertised URLs, such as
   * URLs with container host names. If the function throws, the call fails with `PROTOCOL` and no connection is opened.
   */
  mapBrokerUrl?: ((url: string) => string) | undefined;
  /**
   * Timeout for a single broker call, in milliseconds. Increase this value if you send large messages over a slow
   * network. Default: 10,000.
   */
  attemptTimeoutMs?: number | undefined;
  /** Timeout for `createProducer`, in milliseconds. Includes the time spent on retries. Default: 60,000. */
  createTimeoutMs?: number | undefined;
  /**
   * Timeout for `send`, in milliseconds. Includes the time spent on queueing and retries. Allow enough time for
   * failover: a Danube cluster takes 24 to 40 seconds to reassign the topics of a failed broker. Default: 60,000.
   */
  sendTimeoutMs?: number | undefined;
  /**
   * Controls the delay between retries. Pass exponential backoff settings or a function. The function receives the
   * number of failures and returns a delay in milliseconds.
   */
  backoff?: BackoffOptions | Backoff | undefined;
  /**
   * Maximum size of an encoded message, in bytes. The default matches the brokers' limit.
   * Default: 4,194,304.
   */
  maxMessageBytes?: number | undefined;
  /** Listener for all client events. If omitted, warnings are printed with `console.warn`. */
  onEvent?: ((event: DanubeEvent) => void) | undefined;
  /**
   * Connect interceptors to apply to every broker call. The effect of an error depends on when it is thrown:
   *
   * - Before `next`, with a `ConnectError` with `InvalidArgument`, `FailedPrecondition`, `OutOfRange`,
   *   `PermissionDenied` or `Unimplemented`: only that call fails, as `"not-sent"`. The code is `PERMISSION_DENIED` or
   *   `UNSUPPORTED` for the last two, and otherwise `PROTOCOL`.
   * - Before `next`, with another service's gRPC or HTTP status, or any `ConnectError` on a custom transport: the
   *   status counts as the broker's, unless it is `Internal` or `Unknown`.
   * - Before `next`, with any other error: the call is retried on the same connection. The outcome is `"unknown"`, so a
   *   send with `resend: "never"` fails. A `CallFailure` in the `cause` chain keeps its meaning.
   * - While the call is pending: the call gets one more second, and is then retried. A `TimeoutError`, or a
   *   `ConnectError` with `DeadlineExceeded`, abandons it immediately.
   * - After `next`: the call's own result applies, and a success warns with `INTERCEPTOR_FAILED`. If a send was
   *   repeated, a failure with an unknown outcome outweighs the other failures.
   * - After `next` failed with `Unauthenticated`: the call is retried as `"not-sent"`. It fails instead if the client
   *   has its own `token`, or if the error wraps or quotes that status, or has one of the five codes above.
   * - After a subscription's stream has opened: the client warns, and reopens the stream, so that no message bypasses
   *   the interceptors. A non-reliable topic loses the messages in flight.
   *
   * A custom `transport` function receives the interceptors in its options and must apply them itself.
   *
   * The caller receives a `DanubeError`. Its `cause` chain omits a `ConnectError`, whose metadata could contain the
   * token, and any error whose message contains a secret or control characters.
   *
   * With the default transport, a request's `signal` aborts with a plain `AbortError` once a unary call has succeeded.
   * An abort in the same tick as `next()` does not withhold the message.
   */
  interceptors?: readonly Interceptor[] | undefined;
  /**
   * A cache for producer IDs and the broker address of each topic. New clients use the cached values to skip broker
   * calls. Create the cache with `cacheIn(store)`. Default: no cache.
   */
  cache?: ProducerCache | undefined;
}

/** {@link ConnectOptions} after validation, with defaults applied. */
export interface ResolvedOptions extends ClusterOptions {
  transport: TransportName | TransportFactory;
  maxMessageBytes: number;
  cache: ProducerCache | undefined;
  telemetry: Telemetry | undefined;
}

/** The gRPC message size limit of a broker, which is tonic's default. */
export const brokerMessageLimit = 4_194_304;

/** The argument of `connect`. */
export type ConnectArgument = (ConnectOptions & TelemetryOptions) | string | readonly string[];

export function resolveOptions(argument: ConnectArgument): ResolvedOptions {
  if (classOf(argument) === "URL") {
    throw optionError("brokers", "must be a string; pass url.href");
  }
  const options = (
    typeof argument === "object" && !Array.isArray(argument) ? argument : { brokers: argument }
  ) as ConnectOptions & TelemetryOptions;
  const {
    brokers,
    tls,
    proxy,
    token,
    allowInsecure = false,
    transport = "auto",
    gateway = false,
    mapBrokerUrl,
    attemptTimeoutMs = 10_000,
    createTimeoutMs = 60_000,
    sendTimeoutMs = 60_000,
    backoff,
    maxMessageBytes = brokerMessageLimit,
    onEvent,
    interceptors = [],
    cache,
    telemetry,
    // `checkOptions` rejects null below.
  } = options ?? ({} as typeof options);
  const withDefaults = {
    tls,
    proxy,
    token,
    allowInsecure,
    transport,
    gateway,
    mapBrokerUrl,
    attemptTimeoutMs,
    createTimeoutMs,
    sendTimeoutMs,
    backoff,
    maxMessageBytes,
    onEvent,
    interceptors,
    cache,
    telemetry,
  } satisfies Record<Exclude<keyof typeof options, "brokers">, unknown>;
  checkOptions("the options of connect()", options, ["brokers", ...Object.keys(withDefaults)]);

  checkIfDefined(checkBoolean, { allowInsecure, gateway });
  checkIfDefined(checkInteger, { attemptTimeoutMs, createTimeoutMs, sendTimeoutMs, maxMessageBytes });
  checkIfDefined(checkFunction, { mapBrokerUrl, onEvent });
  if (typeof transport !== "function") {
    checkOneOf("transport", transport, transportNames);
  }
  if (!Array.isArray(interceptors) || !interceptors.every((interceptor) => typeof interceptor === "function")) {
    throw optionError("interceptors", "must be an array of functions");
  }
  if (token !== undefined && typeof token !== "function") {
    checkNonEmptyString("token", token);
    if (!isToken(token)) {
      throw optionError("token", `must be ${tokenRequirements}`);
    }
  }
  if (cache !== undefined && typeof cache?.open !== "function") {
    throw optionError("cache", "must be created with cacheIn()");
  }
  if (telemetry !== undefined && typeof telemetry?.instrument !== "function") {
    throw optionError("telemetry", 'must have an "instrument" method; use openTelemetry()');
  }
  if (tls !== undefined && typeof tls !== "function") {
    checkOptions('"tls"', tls, tlsOptionNames);
  }

  const seeds = resolveSeeds(brokers, tls !== undefined);
  for (const seed of seeds) {
    if (tls && seed.startsWith("http:")) {
      throw optionError("tls", `conflicts with the plaintext URL ${seed} in "brokers"; use https://`, "brokers");
    }
    if (token !== undefined && seed.startsWith("http:") && !isLoopback(seed) && !allowInsecure) {
      throw optionError(
        "token",
        `would be sent to ${seed} without TLS; use https:// or set "allowInsecure"`,
        "allowInsecure",
      );
    }
  }
  return {
    ...withDefaults,
    seeds,
    secure: seeds.every((seed) => seed.startsWith("https:")),
    backoff: resolveBackoff(backoff),
    interceptors: interceptors.map(
      (interceptor: Interceptor): Interceptor =>
        (next) =>
          syncResult(interceptor(next)),
    ),
  };
}

function resolveBackoff(backoff: ConnectOptions["backoff"]): Backoff {
  if (typeof backoff === "function") {
    return backoff;
  }
  if (backoff !== undefined) {
    checkOptions('"backoff"', backoff, ["initialMs", "maxMs", "factor", "jitter"]);
    checkIfDefined(checkInteger, { "backoff.initialMs": backoff.initialMs, "backoff.maxMs": backoff.maxMs });
    for (const [name, min, max] of [
      ["factor", 1, 100],
      ["jitter", 0, 1],
    ] as const) {
      const value = backoff[name];
      if (value !== undefined && !(typeof value === "number" && value >= min && value <= max)) {
        throw optionError(`backoff.${name}`, `must be a number from ${min} to ${max}`);
      }
    }
  }
  return exponentialBackoff(backoff);
}
