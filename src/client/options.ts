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
 * Options of {@link connect}. Only `brokers` is required. In a variable of the type `ConnectOptions`, `tls` has values.
 * If it has functions, the type is `ConnectOptions<TlsSource>`.
 */
export interface ConnectOptions<Tls extends TlsSource = TlsOptions> {
  /**
   * The brokers to contact first, in turn: `"http://host:6650"`, `"https://host:6650"`, or `"host:6650"`, which means
   * https if `tls` is given, and http otherwise. A string may list several, with commas. One broker is enough to find
   * the others. Name all of them, so that the client also starts while one is down.
   */
  brokers: string | readonly string[];
  /**
   * TLS settings for `https://` brokers. Default: the runtime's certificate authorities, no client certificate. The
   * client reads them for each new connection, so that it uses renewed certificates: change the object, or give
   * functions, for single settings (`ca: () => readFile(path)`) or for all of them. Open connections stay. A function
   * that fails is called again, as a broker that is away is tried again.
   */
  tls?: Tls | undefined;
  /**
   * The HTTP proxy for every connection (CONNECT): `"http://host:port"`, or `"http://user:password@host:port"`,
   * percent-encoded. The proxy resolves the brokers' names. Environment variables such as `HTTPS_PROXY` and `NO_PROXY`
   * are not read. Only for the sockets of Node, Deno and Bun.
   */
  proxy?: string | undefined;
  /**
   * The JWT for every call (`authorization: Bearer …`, without `Bearer` for brokers up to 0.10), or a function that
   * returns it, alone or with its expiry. The client keeps the result until it expires or a broker answers
   * UNAUTHENTICATED. Then it calls the function again, once for all calls that wait. The same is `with_token` in the
   * Rust client and `WithTokenSupplier` in the Go client.
   */
  token?: TokenSource | undefined;
  /**
   * An API key, for brokers up to 0.10, instead of `token`. The client exchanges it for a JWT (Authenticate), and keeps
   * that for an hour, or until a broker answers UNAUTHENTICATED. With later brokers, calls fail with `UNSUPPORTED`.
   */
  apiKey?: string | undefined;
  /**
   * The protocol of the brokers, named by its first version: `"0.4"` has schemas and retention in CreateProducer,
   * `"0.5"` only schemas, `"0.6"` and later the schema registry. Default: the client detects it, by the first
   * CreateProducer that a broker does not understand, and again if it changes. If you set it, calls to brokers with
   * another protocol fail with `PROTOCOL`.
   */
  protocol?: Generation | undefined;
  /** Allows `token` and `apiKey` to be sent without TLS to other machines. Default `false`. */
  allowInsecure?: boolean | undefined;
  /**
   * How calls reach the brokers: `"auto"` (default), a name, or a function that makes a Connect transport for a
   * broker's URL. The transport may have a `close`. If its calls reject with {@link CallFailure}, the client knows what
   * happened.
   */
  transport?: TransportName | TransportFactory | undefined;
  /**
   * Sends every call to the URL in `brokers`: a gateway that forwards it to the broker in the header
   * `x-danube-broker-url`. Only for gateways that the brokers do not know of. If they do (`--connect-url`), leave it
   * out. Default `false`.
   */
  gateway?: boolean | undefined;
  /**
   * Rewrites the addresses that brokers advertise, for those that mean nothing on this machine, such as container
   * names. If it throws, the client does not connect, and the call fails with `PROTOCOL`.
   */
  mapBrokerUrl?: ((url: string) => string) | undefined;
  /**
   * Time limit of one call to one broker, in milliseconds. Default 10,000. Large messages on slow connections need
   * more.
   */
  attemptTimeoutMs?: number | undefined;
  /** Time limit of `createProducer` in milliseconds, waiting and retries included. Default 60,000. */
  createTimeoutMs?: number | undefined;
  /**
   * Time limit of `send` in milliseconds, waiting and retries included. Default 60,000, because a Danube cluster takes
   * 24 to 40 s to assign the topics of a dead broker to others.
   */
  sendTimeoutMs?: number | undefined;
  /** The waits between attempts, or a function that returns them in milliseconds for the number of failures. */
  backoff?: BackoffOptions | Backoff | undefined;
  /** The largest encoded message, in bytes. Default 4,194,304, the limit of brokers up to 0.15.1. */
  maxMessageBytes?: number | undefined;
  /** Called with every event. Without it, each warning is printed once with `console.warn`. */
  onEvent?: ((event: DanubeEvent) => void) | undefined;
  /** Connect interceptors for every call. */
  interceptors?: readonly Interceptor[] | undefined;
  /** Keeps what is known of producers for later clients: `cacheIn(store)`. Default: nothing is kept. */
  cache?: ProducerCache | undefined;
}

/** {@link ConnectOptions}, validated and with their defaults. */
export interface ResolvedOptions extends ClusterOptions {
  protocol: Generation | undefined;
  transport: TransportName | TransportFactory;
  maxMessageBytes: number;
  cache: ProducerCache | undefined;
  telemetry: Telemetry | undefined;
}

/** The limit of a gRPC message in brokers up to 0.15.1: tonic's default, not raised. */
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
    // `checkOptions` rejects null, with the names of the options.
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
      throw optionError("apiKey", 'and "token" exclude each other', "token");
    }
  }
  if (cache !== undefined && typeof cache?.open !== "function") {
    throw optionError("cache", "must be what cacheIn() makes");
  }
  if (telemetry !== undefined && typeof telemetry?.instrument !== "function") {
    throw optionError("telemetry", 'must have a function "instrument": openTelemetry() makes one');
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
      throw optionError("tls", `is given, and ${seed} in "brokers" says that there is none: write https://`, "brokers");
    }
    const secret = token !== undefined ? "token" : apiKey !== undefined ? "apiKey" : undefined;
    if (secret && seed.startsWith("http:") && !isLoopback(seed) && !allowInsecure) {
      throw optionError(
        secret,
        `would be sent to ${seed} without TLS: write https://, or set "allowInsecure"`,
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
