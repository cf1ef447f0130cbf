import { isLoopback, typedUrl } from "../cluster/broker-url.ts";
import { isToken, type TokenSource, tokenForm } from "../cluster/credentials.ts";
import { listedIn } from "../cluster/seed-urls.ts";
import { checkBoolean, checkFunction, checkInteger, checkNonEmptyString, checkOptions } from "../lib/check.ts";
import { optionError } from "../lib/error-details.ts";
import { tlsNames } from "../transport/dial/check-tls.ts";
import type { TlsOptions, TlsSource } from "../transport/transport-options.ts";
import { atOwnPort } from "./own-port.ts";

/** Options of {@link connectAdmin}. Only `url` is required. */
export interface AdminOptions<Tls extends TlsSource = TlsOptions> {
  /**
   * A broker, as for `connect`: `"http://host:6650"`, `"https://host:6650"`, or `"host:6650"`, which means https if `tls` is given, and http otherwise.
   * Several of a cluster, with commas: the first one that answers is asked. Brokers before 0.17 have a port of its own for administration. It is found if
   * it is 50051, as by default; any other must be named.
   */
  url: string;
  /** TLS settings, as for `connect`. */
  tls?: Tls | undefined;
  /** The HTTP proxy for every connection, as for `connect`. */
  proxy?: string | undefined;
  /** The JWT for every call, or a function that returns it, as for `connect`. */
  token?: TokenSource | undefined;
  /** Allows `token` to be sent without TLS to other machines. Default `false`. */
  allowInsecure?: boolean | undefined;
  /**
   * Rewrites the addresses that brokers have, for those that mean nothing on this machine, such as container names. Only `subscriptions.unsubscribe` goes
   * there: the broker that serves the topic must do it.
   */
  mapBrokerUrl?: ((url: string) => string) | undefined;
  /** Time limit of one call to a broker, in milliseconds. Default 10,000. */
  timeoutMs?: number | undefined;
}

/** {@link AdminOptions} with nothing left open. */
export interface ResolvedAdminOptions {
  /** Of each broker that was named, the URLs that can be meant. */
  urls: readonly (readonly string[])[];
  tls: TlsSource | undefined;
  proxy: string | undefined;
  token: TokenSource | undefined;
  allowInsecure: boolean;
  mapBrokerUrl: ((url: string) => string) | undefined;
  timeoutMs: number;
}

export function resolveAdminOptions(from: AdminOptions<TlsSource> | string): ResolvedAdminOptions {
  const all = typeof from === "string" ? { url: from } : from;
  const options: AdminOptions<TlsSource> = all ?? {};
  const { tls, proxy, token, allowInsecure = false, mapBrokerUrl, timeoutMs = 10_000 } = options;
  const others = { tls, proxy, token, allowInsecure, mapBrokerUrl, timeoutMs };
  checkOptions("the options of connectAdmin()", all, ["url", ...Object.keys(others)]);
  checkBoolean("allowInsecure", allowInsecure);
  checkInteger("timeoutMs", timeoutMs, 1);
  if (mapBrokerUrl !== undefined) {
    checkFunction("mapBrokerUrl", mapBrokerUrl);
  }
  if (tls !== undefined && typeof tls !== "function") {
    checkOptions('"tls"', tls, tlsNames);
  }
  if (token !== undefined && typeof token !== "function" && !isToken(token)) {
    throw optionError("token", `must be ${tokenForm}`);
  }
  checkNonEmptyString("url", options.url);
  const urls = listedIn(options.url).map((one) => resolveUrl(one, tls !== undefined));
  if (urls.length === 0) {
    throw optionError("url", "must name a broker");
  }
  for (const url of urls.flat().filter((one) => one.startsWith("http:"))) {
    if (tls !== undefined) {
      throw optionError("tls", 'is given, and "url" says that there is none: write https://', "url");
    }
    if (token !== undefined && !isLoopback(url) && !allowInsecure) {
      throw optionError(
        "token",
        `would be sent to ${url} without TLS: write https://, or set "allowInsecure"`,
        "allowInsecure",
      );
    }
  }
  return { ...others, urls };
}

/** Of a host alone, both ports that can be meant: first the one that it had before 0.17. */
function resolveUrl(address: string, secure: boolean): string[] {
  const isBare = /^([^:/]+|\[.*\])$/.test(address);
  try {
    const url = typedUrl(address, secure);
    return isBare ? [atOwnPort(url), url] : [url];
  } catch (error) {
    // Without the address, which may have a password in it.
    throw optionError("url", `is no URL of a broker: ${(error as Error).message}`);
  }
}
