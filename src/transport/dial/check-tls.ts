import { checkNonEmptyString, checkString } from "../../lib/check.ts";
import { isBytes } from "../../lib/cross-realm.ts";
import { optionError } from "../../lib/error-details.ts";
import type { TlsOptions, TlsSettings } from "../transport-options.ts";

export const tlsOptionNames: readonly (keyof TlsOptions)[] = ["ca", "cert", "key", "passphrase", "serverName"];

/** Throws a `TypeError` for invalid TLS settings. Function-valued settings are not called. */
export function checkTls(tls: TlsSettings): void {
  for (const name of ["ca", "cert", "key"] as const) {
    const value: unknown = tls[name];
    const values = name === "ca" && Array.isArray(value) ? value : [value];
    const isPem = (item: unknown) => (typeof item === "string" && item !== "") || isBytes(item);
    // An empty list is rejected, because Bun would fall back to its default CAs.
    if (value !== undefined && typeof value !== "function" && (values.length === 0 || !values.every(isPem))) {
      throw optionError(`tls.${name}`, "must be non-empty PEM data, as a string or bytes");
    }
  }
  if ((tls.cert === undefined) !== (tls.key === undefined)) {
    throw optionError("tls.cert", 'and "tls.key" must be set together', "tls.key");
  }
  const { passphrase, serverName } = tls;
  if (passphrase !== undefined && typeof passphrase !== "function") {
    checkString("tls.passphrase", passphrase);
    if (tls.key === undefined) {
      throw optionError("tls.passphrase", 'requires "tls.key"', "tls.key");
    }
  }
  if (serverName !== undefined && typeof serverName !== "function") {
    checkNonEmptyString("tls.serverName", serverName);
  }
}
