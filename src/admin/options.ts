import { isToken, type TokenSource, tokenRequirements } from "../cluster/auth/credentials.ts";
import { isLoopback, normalizeUserUrl } from "../cluster/names/broker-url.ts";
import { splitAddresses } from "../cluster/routing/brokers-option.ts";
import { checkBoolean, checkFunction, checkInteger, checkNonEmptyString, checkOptions } from "../lib/check.ts";
import { optionError } from "../lib/error-details.ts";
import { tlsOptionNames } from "../transport/dial/check-tls.ts";
import type { TlsSource } from "../transport/transport-options.ts";

/** Options for {@link connectAdmin}. Only `url` is required. */
export interface AdminOptions {
  /**
   * The broker URL, such as `"http://host:6650"`, `"https://host:6650"` or `"host:6650"`. A URL without a scheme uses
   * HTTPS if `tls` is set, and HTTP otherwise. To list several brokers of a cluster, separate the URLs with commas. The
   * client uses the first broker that responds.
   *
   * A broker's `--admin-listen` port works too, except for the operations that publish or subscribe.
   */
  url: string;
  /** TLS settings. See the `tls` option of `connect`. */
  tls?: TlsSource | undefined;
  /** URL of an HTTP proxy for all connections. See the `proxy` option of `connect`. */
  proxy?: string | undefined;
  /** The JWT to send with every request, or a function that returns the JWT. See the `token` option of `connect`. */
  token?: TokenSource | undefined;
  /** Whether `token` may be sent to remote hosts without TLS. Default: `false`. */
  allowInsecure?: boolean | undefined;
  /**
   * Rewrites the URLs that brokers advertise. Use this option if those URLs are unreachable from this host, for example
   * because they contain container names. Some operations, such as `topics.peek` and `subscriptions.unsubscribe`,
   * connect directly to the broker that serves the topic.
   */
  mapBrokerUrl?: ((url: string) => string) | undefined;
  /** Timeout for each request to a broker, in milliseconds. Default: 10,000. */
  timeoutMs?: number | undefined;
}

/** {@link AdminOptions} with defaults applied. */
export interface ResolvedAdminOptions {
  urls: readonly string[];
  tls: TlsSource | undefined;
  proxy: string | undefined;
  token: TokenSource | undefined;
  allowInsecure: boolean;
  mapBrokerUrl: ((url: string) => string) | undefined;
  timeoutMs: number;
}

export function resolveAdminOptions(optionsOrUrl: AdminOptions | string): ResolvedAdminOptions {
  const rawOptions = typeof optionsOrUrl === "string" ? { url: optionsOrUrl } : optionsOrUrl;
  const options: AdminOptions = rawOptions ?? {};
  const { tls, proxy, token, allowInsecure = false, mapBrokerUrl, timeoutMs = 10_000 } = options;
  const settings = { tls, proxy, token, allowInsecure, mapBrokerUrl, timeoutMs };
  checkOptions("the options of connectAdmin()", rawOptions, ["url", ...Object.keys(settings)]);
  checkBoolean("allowInsecure", allowInsecure);
  checkInteger("timeoutMs", timeoutMs, 1);
  if (mapBrokerUrl !== undefined) {
    checkFunction("mapBrokerUrl", mapBrokerUrl);
  }
  if (tls !== undefined && typeof tls !== "function") {
    checkOptions('"tls"', tls, tlsOptionNames);
  }
  if (token !== undefined && typeof token !== "function" && !isToken(token)) {
    throw optionError("token", `must be ${tokenRequirements}`);
  }
  checkNonEmptyString("url", options.url);
  const urls = splitAddresses(options.url).map((address) => resolveUrl(address, tls !== undefined));
  if (urls.length === 0) {
    throw optionError("url", "must contain at least one broker URL");
  }
  for (const url of urls.filter((candidate) => candidate.startsWith("http:"))) {
    if (tls !== undefined) {
      throw optionError("tls", 'is set, but "url" uses http://; use https://', "url");
    }
    if (token !== undefined && !isLoopback(url) && !allowInsecure) {
      throw optionError(
        "token",
        `would be sent to ${url} without TLS; use https://, or set "allowInsecure"`,
        "allowInsecure",
      );
    }
  }
  return { ...settings, urls };
}

function resolveUrl(address: string, secure: boolean): string {
  try {
    return normalizeUserUrl(address, secure);
  } catch (error) {
    // Omit the address, which may contain a password.
    throw optionError("url", `is not a valid broker URL: ${(error as Error).message}`);
  }
}
