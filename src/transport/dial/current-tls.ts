import { checkOptions, kindOf } from "../../lib/check.ts";
import { unlessAborted } from "../../lib/single-flight.ts";
import { timeLimit } from "../../lib/time-limit.ts";
import { CallFailure } from "../call-failure.ts";
import type { DialOptions, TlsOptions, TlsSettings } from "../transport-options.ts";
import { checkTls, tlsNames } from "./check-tls.ts";

/** How long a dial waits for others' answers, by default. */
export const defaultPatienceMs = 5_000;

/**
 * The TLS settings of this moment, for one dial. Rejects with a {@link CallFailure}: a function that fails or hangs may do better the next
 * time; one that gives what no connection can be made with is as a broker that is not trusted.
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
    // Only what was given: users' transports spread it over settings of their own.
    const current: TlsOptions = Object.fromEntries(all.filter(([, value]) => value !== undefined));
    checkTls(current);
    return current;
  } catch (cause) {
    throw limit.signal.aborted
      ? new CallFailure("unreachable", `cannot connect to ${url}: a function in "tls" took more than ${patienceMs} ms`)
      : tlsFailure(url, cause);
  } finally {
    limit.end();
  }

  async function given(name: string, value: unknown): Promise<unknown> {
    if (typeof value !== "function") {
      return value;
    }
    const asked = (async () => value())().catch((cause) => {
      // Without the function's own words, which may hold secrets; they are in the cause.
      const { code } = Object(cause) as { code?: unknown };
      const known = typeof code === "string" && /^E[A-Z_]+$/.test(code) ? ` (${code})` : "";
      throw new CallFailure("unreachable", `cannot connect to ${url}: the function "${name}" failed${known}`, {
        cause,
      });
    });
    const answer = await unlessAborted(asked, limit.signal);
    // Nothing would mean the runtime's own authorities.
    if (answer === undefined || typeof answer === "function") {
      throw new TypeError(`the function "${name}" gave ${kindOf(answer)}`);
    }
    return answer;
  }
}

/** What is wrong with the settings themselves. */
export function tlsFailure(url: string, cause: unknown): CallFailure {
  return cause instanceof CallFailure
    ? cause
    : new CallFailure("untrusted", `no TLS with ${url}: ${cause instanceof Error ? cause.message : ""}`, { cause });
}
