import { tryParseUrl } from "../../lib/safe-text.ts";

/** Danube's default client port, used for addresses that consist of only a host name. */
const defaultPort = 6650;
/** Maximum length of a broker URL. A host name has at most 253 characters. */
const maxUrlLength = 1_024;

/**
 * Reduces a broker address to its scheme, host and port. The result is used to connect and to identify transports.
 *
 * If the address has no scheme, `secure` selects one. A bare host name gets Danube's default port, while a URL keeps
 * the default port of its scheme. Brackets around an IPv6 address are optional.
 */
export function normalizeUrl(address: string, secure: boolean): string {
  const text = address.trim();
  if (text.length > maxUrlLength) {
    throw new TypeError(`the URL must be at most ${maxUrlLength} characters long`);
  }
  const [scheme] = /^[a-z][a-z0-9+.-]*:\/\//i.exec(text) ?? [];
  const authority = bracketIpv6(text.slice(scheme?.length ?? 0).replace(/\/$/, ""));
  const url = tryParseUrl((scheme ?? (secure ? "https://" : "http://")) + authority);
  // `URL` accepts credentials, paths, quotes in the host, and a zero or empty port, none of which are valid here.
  if (!url || !/^https?:\/\/([\w.-]+|\[.+])(:[1-9]\d*)?\/$/.test(url.href) || authority.endsWith(":")) {
    throw new TypeError("expected http://host:port or https://host:port");
  }
  if (!scheme && url.port === "" && !/:\d+$/.test(authority)) {
    url.port = String(defaultPort);
  }
  return url.origin;
}

/**
 * Normalizes a user-supplied address with {@link normalizeUrl}. Throws if the host would be misread as an IP address.
 */
export function normalizeUserUrl(address: string, secure: boolean): string {
  const url = normalizeUrl(address, secure);
  // URL parses numbers as IP addresses: 6650 is 0.0.25.250, and 010.0.0.1 is 8.0.0.1.
  const [ip] = /\d+\.\d+\.\d+\.\d+/.exec(url) ?? [];
  if (ip && !address.includes(ip)) {
    throw new TypeError(`the host would be parsed as ${ip}`);
  }
  return url;
}

function isIpv6(text: string): boolean {
  return /^[\da-f:.]+$/i.test(text) && tryParseUrl(`http://[${text}]`) !== undefined;
}

/** Adds brackets to an IPv6 address. Throws if the address has a zone ID, or if its last group could be a port. */
function bracketIpv6(authority: string): string {
  const [, host = "", port] = /^(.*):(\d+)$/.exec(authority) ?? [];
  const candidates = [isIpv6(authority) && `[${authority}]`, isIpv6(host) && `[${host}]:${port}`].filter(Boolean);
  if (candidates.length > 1 || authority.includes("%")) {
    throw new TypeError(
      candidates.length > 1
        ? `ambiguous IPv6 address; use ${candidates.join(" or ")}`
        : "IPv6 zone IDs are not supported",
    );
  }
  return candidates[0] || authority;
}

/** Whether `url` has the same host and port as `knownUrl`. An `http` URL without a port also matches `https` on 443. */
export function isSameHost(url: string, knownUrl: string): boolean {
  const other = new URL(url);
  const isPortComparable = other.port !== "" || knownUrl.startsWith("https:");
  // Changing the scheme also changes an implicit default port.
  other.protocol = new URL(knownUrl).protocol;
  const [a, b] = [other.origin, knownUrl].map((origin) => origin.replace(/\.(:\d+)?$/, "$1"));
  return isPortComparable && a === b;
}

/**
 * Whether traffic to `url` stays on this machine. Subdomains of `localhost` do not count, because some resolvers look
 * them up in DNS (RFC 6761 §6.3).
 */
export function isLoopback(url: string): boolean {
  const { hostname } = new URL(url);
  return hostname === "localhost" || hostname === "[::1]" || /^127\.\d+\.\d+\.\d+$/.test(hostname);
}

/** Whether the host is a wildcard address (`0.0.0.0` or `::`), which other machines cannot connect to. */
export function isUnspecified(url: string): boolean {
  const { hostname } = new URL(url);
  return hostname === "0.0.0.0" || hostname === "[::]";
}
