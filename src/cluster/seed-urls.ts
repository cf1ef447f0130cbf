import { checkNonEmptyString, checkString } from "../lib/check.ts";
import { optionError } from "../lib/error-details.ts";
import { normaliseUrl, typedUrl } from "./broker-url.ts";

/** The addresses in a list as environment variables have it: with commas or new lines between them, and perhaps at its end. */
export function listedIn(text: string): string[] {
  return text
    .split(/[,\n]/)
    .map((address) => address.trim())
    .filter(Boolean);
}

/** The URLs of `brokers`, as they are dialled, each once. Throws `TypeError` for what is none. */
export function resolveSeeds(brokers: unknown, secure: boolean): string[] {
  if ([brokers].flat().map(String).includes("undefined")) {
    throw optionError("brokers", "must be a URL, not undefined; is an environment variable not set?");
  }
  const list = typeof brokers === "string" ? [brokers] : brokers;
  if (!Array.isArray(list) || list.length === 0) {
    throw optionError("brokers", `must be a URL or a non-empty array of URLs${likely(brokers, secure)}`);
  }
  const addresses = list.flatMap((one: unknown, i) => {
    if (typeof one === "number") {
      throw optionError(`brokers[${i}]`, `must be a string${likely(one, secure)}`);
    }
    checkString(`brokers[${i}]`, one);
    return listedIn(one);
  });
  checkNonEmptyString("brokers[0]", addresses[0] ?? "");
  const seeds = addresses.map((address) => {
    try {
      return typedUrl(address, secure);
    } catch (error) {
      throw optionError(
        "brokers",
        `has ${JSON.stringify(withoutSecrets(address))}, which is no broker URL: ${(error as Error).message}${likely(address, secure)}`,
      );
    }
  });
  return [...new Set(seeds)];
}

/** Passwords stand before the host, and tokens behind a question mark. */
function withoutSecrets(address: string): string {
  return address.replace(/^.*@/s, "…@").replace(/[?#].*$/s, "?…");
}

/** A question for the end of a sentence, if there is one: whether the host and the port in `address` were meant. A number alone is a port. */
function likely(address: unknown, secure: boolean): string {
  const text = String(address ?? "")
    .replace(/^.*@/s, "")
    .trim();
  const [scheme] = /^https?:\/\//i.exec(text) ?? [""];
  const rest = text.replace(/^(\w+:|https?)[:/\\]+/i, "").replace(/^\d{1,5}$/, ":$&");
  const [, host, port] = /^(?!.*::)([\w.-]*)(?::(\d*))?(?:[:/\\?#].*)?$/s.exec(rest) ?? [];
  const isPort = Number(port) > 0 && Number(port) < 65_536;
  try {
    const url = `${scheme}${host || "localhost"}${isPort ? `:${port}` : ""}`;
    return host === undefined ? "" : `; is ${normaliseUrl(url, secure || /^\w*s:?[/\\]/.test(text))} meant?`;
  } catch {
    return "";
  }
}
