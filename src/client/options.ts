import type { Interceptor } from "@connectrpc/connect";
import { isLoopback } from "../cluster/broker-url.ts";
import { isToken, type TokenSource, tokenForm } from "../cluster/credentials.ts";
import type { ClusterOptions } from "../cluster/options.ts";
import { resolveSeeds } from "../cluster/seed-urls.ts";
import type { DanubeEvent } from "../events.ts";
import { type Backoff, type BackoffOptions, exponentialBackoff } from "../lib/backoff.ts";
import {
  checkBoolean,
  checkFunction,
  checkGiven,
  checkInteger,
  checkNonEmptyString,
  checkOneOf,
  checkOptions,
} from "../lib/check.ts";
import { optionError } from "../lib/error-details.ts";
import { syncResult } from "../lib/user-callbacks.ts";
import type { ProducerCache } from "../producer/producer-state.ts";
import { tlsNames } from "../transport/dial/check-tls.ts";
import { type TransportFactory, type TransportName, transportNames } from "../transport/select-transport.ts";
import type { TlsOptions, TlsSource } from "../transport/transport-options.ts";
import { type Generation, generations } from "../wire/generation.ts";
import type { Telemetry, TelemetryOptions } from "./telemetry.ts";

/**
 * Options for {@link connect}. Only `brokers` is required. The default type parameter allows only static `tls` values;
 * use `ConnectOptions<TlsSource>` if `tls` contains functions.
 */
export interface ConnectOptions<Tls extends TlsSource = TlsOptions> {
  /**
   * Bootstrap brokers, tried in order: `"http://host:6650"`, `"https://host:6650"` or `"host:6650"`. Without a scheme,
   * https is used if `tls` is set, and http otherwise. A string can be a comma-separated list. The client discovers the
   * rest of the cluster from any one broker. Listing all brokers lets the client start even if some of them are down.
   */
  brokers: string | readonly string[];
  /**
   * TLS settings for `https://` brokers. Default: the runtime's CAs and no client certificate.
   *
   * The settings are read for each new connection; open connections are not affected. To rotate certificates, mutate
   * the object, or pass a function for one setting (`ca: () => readFile(path)`) or for the whole object. If such a
   * function fails, the client retries as it would for an unavailable broker.
   */
  tls?: Tls | undefined;
  /**
   * URL of an HTTP CONNECT proxy for all connections: `"http://host:port"`, or `"http://user:password@host:port"` with
   * percent-encoded credentials. The proxy resolves broker host names. Environment variables such as `HTTPS_PROXY` and
   * `NO_PROXY` are ignored. Supported only for socket connections on Node, Deno and Bun.
   */
  proxy?: string | undefined;
  /**
   * The JWT to send with every call, or a function that returns the JWT and optionally its expiry time. The token is
   * sent in the `authorization: Bearer …` header. For Danube 0.10 and earlier, the `Bearer` prefix is omitted.
   *
   * The function's result is cached until it expires or a broker responds with UNAUTHENTICATED. Concurrent calls share
   * one refresh. Equivalent to `with_token` in the Rust client and `WithTokenSupplier` in the Go client.
   */
  token?: TokenSource | undefined;
  /**
   * API key for Danube 0.10 and earlier, as an alternative to `token`. The client exchanges it for a JWT, which is
   * cached for one hour or until a broker responds with UNAUTHENTICATED. With Danube 0.11 or later, calls that use an
   * API key fail with `UNSUPPORTED`.
   */
  apiKey?: string | undefined;
  /**
   * Protocol version, named after the first Danube release that uses it:
   *
   * - `"0.4"`: CreateProducer carries the schema and retention settings.
   * - `"0.5"`: CreateProducer carries the schema only.
   * - `"0.6"`: schemas are stored in the schema registry. All later releases use this version.
   *
   * By default, the client detects the version automatically whenever a broker cannot decode a CreateProducer request.
   * If this option is set, calls to brokers that use a different protocol version fail with `PROTOCOL`.
   */
  protocol?: Generation | undefined;
  /** Allows sending `token` or `apiKey` to non-loopback hosts without TLS. Default `false`. */
  allowInsecure?: boolean | undefined;
  /**
   * The transport to use: `"auto"` (default), the name of a built-in transport, or a function that creates a Connect
   * transport for a broker URL. A custom transport can have a `close` method, and can reject calls with
   * {@link CallFailure} to report the exact kind of failure.
   */
  transport?: TransportName | TransportFactory | undefined;
  /**
   * Sends every call to the URL in `brokers`, which must be a gateway that routes by the `x-danube-broker-url` header.
   * Not needed if the brokers advertise the gateway with `--connect-url`. Default `false`.
   */
  gateway?: boolean | undefined;
  /**
   * Rewrites the URLs that brokers advertise. Use this option if the advertised URLs are not reachable from this
   * machine, for example because they contain container host names. If the function throws, the client does not connect
   * and the call fails with `PROTOCOL`.
   */
  mapBrokerUrl?: ((url: string) => string) | undefined;
  /**
   * Timeout for a single broker call, in milliseconds. Increase this value if you send large messages over a slow
   * network. Default 10,000.
   */
  attemptTimeoutMs?: number | undefined;
  /** Timeout for `createProducer` in milliseconds, including retries. Default 60,000. */
  createTimeoutMs?: number | undefined;
  /**
   * Timeout for `send` in milliseconds, including queueing and retries. Default 60,000, because a Danube cluster takes
   * 24 to 40 seconds to reassign the topics of a failed broker.
   */
  sendTimeoutMs?: number | undefined;
  /** Exponential backoff settings for retries, or a function that maps the failure count to a delay in milliseconds. */
  backoff?: BackoffOptions | Backoff | undefined;
  /** Maximum size of an encoded message, in bytes. Default 4,194,304, the limit of Danube 0.15.1 and earlier. */
  maxMessageBytes?: number | undefined;
  /** Listener for all client events. If omitted, warnings are printed with `console.warn`. */
  onEvent?: ((event: DanubeEvent) => void) | undefined;
  /**
   * Connect interceptors to apply to every broker call. An error thrown by an interceptor is not rethrown unchanged:
   * the client translates it like a transport failure, and may retry the call. A custom `transport` function receives
   * the interceptors in its options and must apply them itself.
   */
  interceptors?: readonly Interceptor[] | undefined;
  /**
   * A cache created with `cacheIn(store)`. It stores topic owners and producer IDs, so that clients created later can
   * skip those broker calls. Default: no cache.
   */
  cache?: ProducerCache | undefined;
}

/** {@link ConnectOptions} after validation, with defaults applied. */
export interface ResolvedOptions extends ClusterOptions {
  protocol: Generation | undefined;
  transport: TransportName | TransportFactory;
  maxMessageBytes: number;
  cache: ProducerCache | undefined;
  telemetry: Telemetry | undefined;
}

/** The gRPC message size limit of Danube 0.15.1 and earlier, which is tonic's default. */
export const brokerMessageLimit = 4_194_304;

/** The argument of `connect`. */
export type ConnectArgument = (ConnectOptions<TlsSource> & TelemetryOptions) | string | readonly string[];

export function resolveOptions(from: ConnectArgument): ResolvedOptions {
  const given = (
    typeof from === "object" && !Array.isArray(from) ? from : { brokers: from }
  ) as ConnectOptions<TlsSource> & TelemetryOptions;
  const {
    brokers,
    tls,
    proxy,
    token,
    apiKey,
    protocol,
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
  } = given ?? ({} as typeof given);
  const others = {
    tls,
    proxy,
    token,
    apiKey,
    protocol,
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
  } satisfies Record<Exclude<keyof typeof given, "brokers">, unknown>;
  checkOptions("the options of connect()", given, ["brokers", ...Object.keys(others)]);

  checkGiven(checkBoolean, { allowInsecure, gateway });
  checkGiven(checkInteger, { attemptTimeoutMs, createTimeoutMs, sendTimeoutMs, maxMessageBytes });
  checkGiven(checkFunction, { mapBrokerUrl, onEvent });
  if (typeof transport !== "function") {
    checkOneOf("transport", transport, transportNames);
  }
  if (!Array.isArray(interceptors) || !interceptors.every((one) => typeof one === "function")) {
    throw optionError("interceptors", "must be an array of functions");
  }
  if (token !== undefined && typeof token !== "function") {
    checkNonEmptyString("token", token);
    if (!isToken(token)) {
      throw optionError("token", `must be ${tokenForm}`);
    }
  }
  if (apiKey !== undefined) {
    checkNonEmptyString("apiKey", apiKey);
    if (token !== undefined) {
      throw optionError("apiKey", 'and "token" are mutually exclusive', "token");
    }
  }
  if (cache !== undefined && typeof cache?.open !== "function") {
    throw optionError("cache", "must be created with cacheIn()");
  }
  if (telemetry !== undefined && typeof telemetry?.instrument !== "function") {
    throw optionError("telemetry", 'must have an "instrument" method; use openTelemetry()');
  }
  if (protocol !== undefined) {
    checkOneOf("protocol", protocol, generations);
  }
  if (tls !== undefined && typeof tls !== "function") {
    checkOptions('"tls"', tls, tlsNames);
  }

  const seeds = resolveSeeds(brokers, tls !== undefined);
  for (const seed of seeds) {
    if (tls && seed.startsWith("http:")) {
      throw optionError("tls", `conflicts with the plaintext URL ${seed} in "brokers"; use https://`, "brokers");
    }
    const secret = token !== undefined ? "token" : apiKey !== undefined ? "apiKey" : undefined;
    if (secret && seed.startsWith("http:") && !isLoopback(seed) && !allowInsecure) {
      throw optionError(
        secret,
        `would be sent to ${seed} without TLS; use https:// or set "allowInsecure"`,
        "allowInsecure",
      );
    }
  }
  return {
    ...others,
    seeds,
    secure: seeds.every((seed) => seed.startsWith("https:")),
    backoff: resolveBackoff(backoff),
    interceptors: interceptors.map(
      (one: Interceptor): Interceptor =>
        (next) =>
          syncResult(one(next)),
    ),
  };
}

function resolveBackoff(backoff: ConnectOptions["backoff"]): Backoff {
  if (typeof backoff === "function") {
    return backoff;
  }
  if (backoff !== undefined) {
    checkOptions('"backoff"', backoff, ["initialMs", "maxMs", "factor", "jitter"]);
    checkGiven(checkInteger, { "backoff.initialMs": backoff.initialMs, "backoff.maxMs": backoff.maxMs });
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
