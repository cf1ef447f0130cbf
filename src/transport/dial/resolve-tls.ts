import { unlessAborted } from "../../lib/abort.ts";
import { checkOptions, kindOf } from "../../lib/check.ts";
import { timeLimit } from "../../lib/timeout.ts";
import { CallFailure } from "../call-failure.ts";
import type { DialOptions, TlsOptions, TlsSettings } from "../transport-options.ts";
import { checkTls, tlsOptionNames } from "./check-tls.ts";

/** Default timeout in milliseconds for the proxy's response and for function-valued TLS settings. */
export const defaultDialTimeoutMs = 5_000;

/**
 * Resolves the TLS settings for one connection attempt. Rejects with a {@link CallFailure} of kind `"unreachable"`,
 * which is retryable, if a function-valued setting throws or times out. The kind is `"untrusted"` if the resolved
 * settings are invalid.
 */
export async function resolveTls(
  url: string,
  { tls, dialTimeoutMs = defaultDialTimeoutMs }: DialOptions,
  signal?: AbortSignal,
): Promise<TlsOptions | undefined> {
  if (tls === undefined) {
    return undefined;
  }
  const limit = timeLimit(dialTimeoutMs, signal);
  try {
    const settings = (await resolveSetting("tls", tls)) as TlsSettings;
    checkOptions('"tls"', settings, tlsOptionNames);
    const values = tlsOptionNames.map(
      async (name) => [name, await resolveSetting(`tls.${name}`, settings[name])] as const,
    );
    const entries = await unlessAborted(Promise.all(values), limit.signal);
    // Omit undefined values, because custom transports spread this object over their own settings.
    const resolved: TlsOptions = Object.fromEntries(entries.filter(([, value]) => value !== undefined));
    checkTls(resolved);
    return resolved;
  } catch (cause) {
    throw limit.signal.aborted
      ? new CallFailure(
          "unreachable",
          `cannot connect to ${url}: a function in "tls" timed out after ${dialTimeoutMs} ms`,
        )
      : tlsFailure(url, cause);
  } finally {
    limit.end();
  }

  async function resolveSetting(name: string, value: unknown): Promise<unknown> {
    if (typeof value !== "function") {
      return value;
    }
    const pending = (async () => value())().catch((cause) => {
      // Omit the function's error message, which may contain secrets. The original error is available as the cause.
      const { code } = Object(cause) as { code?: unknown };
      const codeSuffix = typeof code === "string" && /^E[A-Z_]+$/.test(code) ? ` (${code})` : "";
      throw new CallFailure("unreachable", `cannot connect to ${url}: the function "${name}" failed${codeSuffix}`, {
        cause,
      });
    });
    const result = await unlessAborted(pending, limit.signal);
    // Reject `undefined`, which would silently select the runtime's default CAs.
    if (result === undefined || typeof result === "function") {
      throw new TypeError(`the function "${name}" must return a setting, received ${kindOf(result)}`);
    }
    return result;
  }
}

/** Creates the failure for invalid TLS settings. */
export function tlsFailure(url: string, cause: unknown): CallFailure {
  return cause instanceof CallFailure
    ? cause
    : new CallFailure("untrusted", `invalid TLS settings for ${url}: ${cause instanceof Error ? cause.message : ""}`, {
        cause,
      });
}
