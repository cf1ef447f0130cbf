import { checkNonEmptyString, checkString } from "../../lib/check.ts";
import { optionError } from "../../lib/error-details.ts";
import { normalizeUrl, normalizeUserUrl } from "../names/broker-url.ts";

/** Splits a list of addresses at commas and newlines, and ignores empty entries. */
export function splitAddresses(text: string): string[] {
  return text
    .split(/[,\n]/)
    .map((address) => address.trim())
    .filter(Boolean);
}

/** Returns the normalized, deduplicated URLs of the `brokers` option. Throws a `TypeError` if a URL is invalid. */
export function resolveSeeds(brokers: unknown, secure: boolean): string[] {
  if ([brokers].flat().map(String).includes("undefined")) {
    throw optionError("brokers", "must be a URL, not undefined; check for an unset environment variable");
  }
  const list = typeof brokers === "string" ? [brokers] : brokers;
  if (!Array.isArray(list) || list.length === 0) {
    throw optionError("brokers", `must be a URL or a non-empty array of URLs${suggestUrl(brokers, secure)}`);
  }
  const addresses = list.flatMap((entry: unknown, i) => {
    if (typeof entry === "number") {
      throw optionError(`brokers[${i}]`, `must be a string${suggestUrl(entry, secure)}`);
    }
    checkString(`brokers[${i}]`, entry);
    return splitAddresses(entry);
  });
  checkNonEmptyString("brokers[0]", addresses[0] ?? "");
  const seeds = addresses.map((address) => {
    try {
      return normalizeUserUrl(address, secure);
    } catch (error) {
      throw optionError(
        "brokers",
        `contains an invalid URL ${JSON.stringify(redactUrl(address))}: ${(error as Error).message}${suggestUrl(address, secure)}`,
      );
    }
  });
  return [...new Set(seeds)];
}

/** Removes the user info and the query, which may contain a password or a token. */
function redactUrl(address: string): string {
  return address.replace(/^.*@/s, "…@").replace(/[?#].*$/s, "?…");
}

/**
 * Builds a "did you mean" suggestion from the host and port in `address`, treating a bare number as a port. Returns
 * `""` if there is no suggestion.
 */
function suggestUrl(address: unknown, secure: boolean): string {
  const text = String(address ?? "")
    .replace(/^.*@/s, "")
    .trim();
  const [scheme] = /^https?:\/\//i.exec(text) ?? [""];
  const rest = text.replace(/^(\w+:|https?)[:/\\]+/i, "").replace(/^\d{1,5}$/, ":$&");
  const [, host, port] = /^(?!.*::)([\w.-]*)(?::(\d*))?(?:[:/\\?#].*)?$/s.exec(rest) ?? [];
  const isPort = Number(port) > 0 && Number(port) < 65_536;
  try {
    const url = `${scheme}${host || "localhost"}${isPort ? `:${port}` : ""}`;
    return host === undefined ? "" : `; did you mean ${normalizeUrl(url, secure || /^\w*s:?[/\\]/.test(text))}?`;
  } catch {
    return "";
  }
}
