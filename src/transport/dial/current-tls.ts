import { unlessAborted } from "../../lib/abort.ts";
import { checkOptions, kindOf } from "../../lib/check.ts";
import { timeLimit } from "../../lib/timeout.ts";
import { CallFailure } from "../call-failure.ts";
import type { DialOptions, TlsOptions, TlsSettings } from "../transport-options.ts";
import { checkTls, tlsNames } from "./check-tls.ts";

/** Default timeout in milliseconds for the proxy's response and for function-valued TLS settings. */
export const defaultPatienceMs = 5_000;

/**
 * Resolves the TLS settings for one connection attempt. Rejects with a {@link CallFailure} of kind `"unreachable"`,
 * which is retryable, if a function-valued setting throws or times out. The kind is `"untrusted"` if the resolved
 * settings are invalid.
 */
export async function currentTls(
  url: string,
  { tls, patienceMs = defaultPatienceMs }: DialOptions,
  signal?: AbortSignal,
): Promise<TlsOptions | undefined> {
  if (tls === undefined) {
    return undefined;
  }
  const limit = timeLimit(patienceMs, signal);
  try {
    const settings = (await given("tls", tls)) as TlsSettings;
    checkOptions('"tls"', settings, tlsNames);
    const values = tlsNames.map(async (name) => [name, await given(`tls.${name}`, settings[name])] as const);
    const all = await unlessAborted(Promise.all(values), limit.signal);
    // Omit undefined values, because custom transports spread this object over their own settings.
    const current: TlsOptions = Object.fromEntries(all.filter(([, value]) => value !== undefined));
    checkTls(current);
    return current;
  } catch (cause) {
    throw limit.signal.aborted
      ? new CallFailure("unreachable", `cannot connect to ${url}: a function in "tls" timed out after ${patienceMs} ms`)
      : tlsFailure(url, cause);
  } finally {
    limit.end();
  }

  async function given(name: string, value: unknown): Promise<unknown> {
    if (typeof value !== "function") {
      return value;
    }
    const asked = (async () => value())().catch((cause) => {
      // Omit the function's error message, which may contain secrets. The original error is available as the cause.
      const { code } = Object(cause) as { code?: unknown };
      const known = typeof code === "string" && /^E[A-Z_]+$/.test(code) ? ` (${code})` : "";
      throw new CallFailure("unreachable", `cannot connect to ${url}: the function "${name}" failed${known}`, {
        cause,
      });
    });
    const answer = await unlessAborted(asked, limit.signal);
    // Reject `undefined`, which would silently select the runtime's default CAs.
    if (answer === undefined || typeof answer === "function") {
      throw new TypeError(`the function "${name}" must return a setting, received ${kindOf(answer)}`);
    }
    return answer;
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
