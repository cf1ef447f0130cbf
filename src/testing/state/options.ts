import { isUnspecified, normalizeUserUrl } from "../../cluster/names/broker-url.ts";
import { checkInteger, checkNonEmptyString, checkOneOf, checkOptions, describe } from "../../lib/check.ts";
import { optionError } from "../../lib/error-details.ts";
import { createRedeliverySettings } from "../consumers/redelivery.ts";
import type { DispatchSettings } from "../consumers/subscription.ts";
import { createTimers } from "../lib/timers.ts";
import type { BrokerOptions, WebOptions } from "../types.ts";
import { resolveFaults } from "./broker-faults.ts";

// biome-ignore format: a list of words
const optionNames = [
  "brokers", "mode", "port", "host", "advertisedHost", "enforceExclusive", "proxy", "connectUrl",
  "namespaces", "autoCreateTopics", "maxProducersPerTopic", "maxMessageSize", "tls", "tokens", "failoverMs", "loadMs",
  "maxSubscriptionsPerTopic", "maxConsumersPerTopic", "maxConsumersPerSubscription", "maxUnackedMessages", "redeliveryMs", "faults",
  "web", "storage",
] as const satisfies (keyof BrokerOptions)[];

/** Validated {@link BrokerOptions}, with defaults applied. */
export interface ClusterOptions {
  readonly count: number;
  readonly standalone: boolean;
  readonly port: number;
  /** The address to listen on. */
  readonly host: string;
  /** The host to use in the URLs that local clients connect to. */
  readonly urlHost: string;
  /** The advertised host, formatted for use in a URL. */
  readonly advertisedHost: string;
  readonly connectUrl: string | undefined;
  readonly web: WebOptions | undefined;
  readonly failoverMs: number;
  readonly loadMs: number;
  readonly dispatch: DispatchSettings;
}

export function resolveBrokerOptions(options: BrokerOptions): ClusterOptions {
  checkOptions("the options of startBroker()", options, optionNames);
  if (options.tls) {
    checkOptions('"tls"', options.tls, ["cert", "key", "ca"]);
  }
  const { brokers: count = 1, port = 0, host = "127.0.0.1", failoverMs = 1_000, loadMs = 50 } = options;
  checkInteger("brokers", count, 1, 100);
  const { maxUnackedMessages = 10, redeliveryMs = 30_000 } = options;
  checkInteger("maxUnackedMessages", maxUnackedMessages, 1, 10_000);
  checkInteger("redeliveryMs", redeliveryMs, 1);
  const { mode = count === 1 ? "standalone" : "cluster" } = options;
  checkOneOf("mode", mode, ["standalone", "cluster"]);
  checkOneOf("storage", options.storage ?? "shared", ["shared", "local"]);
  if (options.proxy && options.connectUrl) {
    throw optionError(
      "proxy",
      'cannot be combined with "connectUrl"; use either the built-in proxy or an external one',
      "connectUrl",
    );
  }
  const urlHost = toReachableHost(formatUrlHost("host", host));
  const { advertisedHost, connectUrl } = options;
  return {
    count,
    standalone: mode === "standalone",
    port,
    host: host.replace(/^\[(.*)\]$/, "$1"),
    urlHost,
    advertisedHost: advertisedHost === undefined ? urlHost : formatUrlHost("advertisedHost", advertisedHost),
    // Real brokers also prepend `http://`, even if the proxy uses TLS.
    connectUrl: connectUrl && !connectUrl.includes("://") ? `http://${connectUrl}` : connectUrl,
    web: resolveWebOptions(options.web),
    failoverMs,
    loadMs,
    dispatch: {
      maxUnacked: maxUnackedMessages,
      redelivery: createRedeliverySettings(redeliveryMs),
      faults: resolveFaults(options.faults),
      timers: createTimers(),
    },
  };
}

/** Formats a host for use in a URL, with brackets around an IPv6 address. */
function formatUrlHost(name: string, host: string): string {
  checkNonEmptyString(name, host);
  const needsBrackets = host.includes(":") && !host.startsWith("[");
  try {
    return new URL(normalizeUserUrl(`http://${needsBrackets ? `[${host}]` : host}:1`, false)).hostname;
  } catch {
    throw optionError(name, `must be a host name or an IP address; received ${describe(host)}`);
  }
}

/** Replaces a wildcard address with the loopback address. */
function toReachableHost(host: string): string {
  return !isUnspecified(`http://${host}`) ? host : host === "0.0.0.0" ? "127.0.0.1" : "[::1]";
}

/** Validates the `web` option. Returns `undefined` if gRPC-Web is off. */
function resolveWebOptions(web: BrokerOptions["web"]): WebOptions | undefined {
  if (web === undefined || web === false) {
    return undefined;
  }
  if (web === true) {
    return {};
  }
  checkOptions('the "web" option', web, ["port", "origins"]);
  checkInteger("web.port", web.port ?? 0, 0, 65_535);
  if (web.origins !== undefined && !Array.isArray(web.origins)) {
    throw optionError("web.origins", `must be an array; received ${describe(web.origins)}`);
  }
  return { port: web.port, origins: web.origins?.map(normalizeOrigin) };
}

/** Returns the origin as browsers send it: in lowercase, without a default port or a trailing slash. */
function normalizeOrigin(origin: string): string {
  const url = URL.canParse(origin) ? new URL(origin) : undefined;
  if (!url || url.href !== `${url.origin}/` || url.hostname.includes("*")) {
    throw optionError(
      "web.origins",
      `must contain origins such as "https://app.example.com"; received ${describe(origin)}`,
    );
  }
  return url.origin;
}
