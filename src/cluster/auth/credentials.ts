import { DanubeError } from "../../errors.ts";
import { withDetails } from "../../lib/error-details.ts";
import { isLoopback } from "../routing/broker-url.ts";
import { createTokenForm, type TokenForm } from "./token-format.ts";
import { createTokenRenewal, type TokenOutage, type TokenRenewalOptions } from "./token-renewal.ts";

/** A JWT with its expiry time. */
export interface ExpiringToken {
  /** The JWT, without the `Bearer` prefix. */
  token: string;
  /** Expiry time, in milliseconds since the Unix epoch. */
  expiresAtMs: number;
}

/** A JWT, or a function that returns a JWT. See `ConnectOptions.token`. */
export type TokenSource = string | (() => string | ExpiringToken | Promise<string | ExpiringToken>);

/**
 * A client's token, or a function that fetches it. The function rejects with a `DanubeError`, or with the `CallFailure`
 * of the token request. Its signal aborts when no call is waiting for the token any more.
 */
export type Tokens = string | ((abandoned: AbortSignal) => Promise<string | ExpiringToken>);

export interface Credentials {
  /**
   * Returns the `authorization` header for a call to `url`, or `undefined` if the client has no token. If the token
   * must be fetched first, returns a function that resolves with the header. Throws `UNAUTHENTICATED` if the token must
   * not be sent to `url`.
   */
  authorization(url: string): string | undefined | ((signal: AbortSignal) => Promise<string>);
  /**
   * Records that a broker rejected `header`. `times` is the number of rejections of the current call. Returns whether
   * the call should be retried with a different header.
   */
  refused(header: string, times: number): boolean;
  /** Returns the outage of the token service, if it has left the client without a valid token. */
  outage(): Readonly<TokenOutage> | undefined;
  /** Redacts recently used tokens from `text`. */
  hide(text: string): string;
}

export interface CredentialsOptions extends TokenRenewalOptions {
  /** Whether the token may be sent without TLS to other machines. */
  allowInsecure: boolean;
  /** The format of the `authorization` header. By default, the `Bearer` prefix is used until a broker rejects it. */
  form?: TokenForm | undefined;
  /** The API key that is exchanged for tokens. Like the tokens, it is redacted from errors. */
  apiKey?: string | undefined;
  /** The token cache. It holds only plain data, so that the requests of a Cloudflare Worker can share it. */
  tokenState?: TokenState | undefined;
}

/** The current token, and earlier ones that in-flight calls may still use. */
export interface TokenState {
  kept: ExpiringToken | undefined;
  used: string[];
}

/** Number of recent tokens to redact, because an in-flight call may use a token that has since been replaced. */
const remembered = 8;
/** Minimum length of a secret to redact. A shorter string is not a real secret, and could match part of any word. */
const shortestSecret = 8;

/** Time before expiry at which a token is renewed, so that it does not expire in flight. */
const expiryMarginMs = 5_000;

/**
 * Caches the token until it expires or a broker rejects it. Concurrent calls share one invocation of the token
 * function. The token is not sent in plaintext to another machine unless `allowInsecure` is set.
 */
export function createCredentials(source: Tokens | undefined, options: CredentialsOptions): Credentials {
  const { allowInsecure, form = createTokenForm({ alone: false }), apiKey } = options;
  const { tokenState = { kept: undefined, used: [] } } = options;
  const canRenew = typeof source === "function";
  const renewal = createTokenRenewal(fetchToken, options);

  async function fetchToken(abandoned: AbortSignal): Promise<string> {
    const given = canRenew ? await source(abandoned) : (source as string);
    // A function that has worked before is not misconfigured. It has probably read an error response as a token.
    const kept = checkToken(given, canRenew && tokenState.used.length > 0);
    tokenState.kept = kept;
    tokenState.used = [kept.token, ...tokenState.used.filter((other) => other !== kept.token)].slice(0, remembered);
    return kept.token;
  }

  /** Returns the cached token, unless it expires within `marginMs`. */
  function validToken(marginMs = 0): string | undefined {
    const { kept } = tokenState;
    return kept && Date.now() < kept.expiresAtMs - marginMs ? kept.token : undefined;
  }

  async function renewedHeader(signal: AbortSignal): Promise<string> {
    try {
      return form.header(await renewal.renew(signal));
    } catch (error) {
      // Fall back to the old token while it is still valid.
      const token = signal.aborted ? undefined : validToken();
      if (token === undefined) {
        throw error;
      }
      return form.header(token);
    }
  }

  return {
    authorization(url) {
      if (source === undefined) {
        return undefined;
      }
      if (!allowInsecure && url.startsWith("http:") && !isLoopback(url)) {
        const message = `refusing to send the token to ${url} without TLS; use https:// or set "allowInsecure"`;
        throw withDetails(new DanubeError("UNAUTHENTICATED", message, { outcome: "not-sent" }), {
          options: ["allowInsecure"],
        });
      }
      const token = validToken(renewal.isPaused() ? 0 : expiryMarginMs);
      return token === undefined ? renewedHeader : form.header(token);
    },
    outage: () => (validToken() === undefined ? renewal.outage() : undefined),
    refused(header, times) {
      // First renew the token, if possible, then try the other header format.
      const changing = canRenew ? 2 : 1;
      const { kept } = tokenState;
      if (!kept || form.header(kept.token) !== header) {
        // Another rejected call has already changed the token or its format.
        return times <= changing;
      }
      if (times < changing) {
        tokenState.kept = undefined;
        return true;
      }
      // If the second header format is also rejected, this call restores the first format.
      form.change();
      return times === changing;
    },
    hide(text) {
      const secrets = [...tokenState.used, apiKey ?? ""].filter(({ length }) => length >= shortestSecret);
      return secrets.reduce((hidden, secret) => hidden.replaceAll(secret, "[secret]"), text);
    },
  };
}

/** Validates the result of a token request. The error omits the result, which may be a secret. */
function checkToken(given: string | ExpiringToken, retryable: boolean): ExpiringToken {
  const { token = given, expiresAtMs = token === given ? Number.POSITIVE_INFINITY : Number.NaN } = Object(
    given,
  ) as Partial<ExpiringToken>;
  const problem = retryable ? "the token function returned no usable token; " : "";
  if (!isToken(token)) {
    throw new DanubeError("UNAUTHENTICATED", `${problem}the token must be ${tokenForm}`, { retryable });
  }
  if (typeof expiresAtMs !== "number" || Number.isNaN(expiresAtMs)) {
    throw new DanubeError("UNAUTHENTICATED", `${problem}the token's "expiresAtMs" must be a number`, { retryable });
  }
  return { token: token.trim(), expiresAtMs };
}

/** Converts the `token` option to a token provider that wraps errors from the user's function. */
export function tokensOf(source: TokenSource): Tokens {
  if (typeof source === "string") {
    return source;
  }
  return async () => {
    try {
      return await source();
    } catch (cause) {
      // The function's error message may contain secrets, so it only appears in the cause.
      throw new DanubeError("UNAUTHENTICATED", "the token function failed", { cause, retryable: true });
    }
  };
}

/** The requirements for a token, worded to follow "must be" in error messages. */
export const tokenForm = "printable ASCII without spaces, at most 16,384 characters long";

/**
 * Checks that a token is printable ASCII of limited length. Other characters could make the header invalid or inject
 * another header, and brokers reject overly long headers. Trailing newlines, which are common in token files, are
 * allowed and trimmed later.
 */
export function isToken(token: unknown): token is string {
  return typeof token === "string" && token.length <= 16_384 && /^[\x21-\x7e]+[\r\n]*$/.test(token);
}
