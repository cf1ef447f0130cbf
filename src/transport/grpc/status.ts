import { detailsOf, withDetails } from "../../lib/error-details.ts";
import * as Code from "../../wire/code.ts";
import { CallFailure } from "../call-failure.ts";

const standardFields: ReadonlySet<string> = new Set([
  ":status",
  "content-type",
  "content-length",
  "date",
  "grpc-status",
  "grpc-message",
]);

/** Whether a field of a response is custom metadata, which a failure has to keep. */
export function isCustomField(name: string): boolean {
  return !standardFields.has(name);
}

/** What a broker said by its status. `metadata`: the headers and trailers of the answer. */
export function statusFailure(code: number, words: string, metadata?: Headers, cause?: unknown): CallFailure {
  const hasCustom = metadata !== undefined && [...metadata].some(([name]) => isCustomField(name));
  // Servers on tonic enforce grpc-timeout themselves and call the result CANCELED.
  return code === Code.DeadlineExceeded || (code === Code.Canceled && /timeout expired/i.test(words))
    ? new CallFailure("deadline", "the broker gave the call up: its time was over", { cause })
    : new CallFailure("status", words, { status: code, metadata: hasCustom ? metadata : undefined, cause });
}

/**
 * What an answer failed with by its status, which is in `last`: its trailer, or its header where that is all of it. `undefined`: with
 * nothing. The details beside it (`grpc-status-details-bin`) repeat it in more detail, and brokers send none.
 */
export function failureByStatus(url: string, header: Headers, last: Headers, cause?: unknown): CallFailure | undefined {
  const status = last.get("grpc-status");
  if (status === null) {
    return new CallFailure("lost", `the answer of ${url} ended without a status`);
  }
  if (status === "0") {
    return undefined;
  }
  const metadata = new Headers(last);
  if (last !== header) {
    for (const [name, value] of header) {
      metadata.append(name, value);
    }
  }
  return parseStatus(status, last.get("grpc-message"), metadata, cause);
}

/** The failure for the values of `grpc-status`, other than 0, and `grpc-message`. */
export function parseStatus(status: string, message: string | null, metadata?: Headers, cause?: unknown): CallFailure {
  const code = Number.parseInt(status, 10);
  return code >= Code.Canceled && code <= Code.Unauthenticated
    ? statusFailure(code, decoded(message ?? ""), metadata, cause)
    : statusFailure(Code.Unknown, `invalid grpc-status: ${status}`, metadata, cause);
}

/** gRPC percent-encodes words; those that are not are taken as they are. */
function decoded(words: string): string {
  try {
    return decodeURIComponent(words);
  } catch {
    return words;
  }
}

/** gRPC's codes for HTTP's ("HTTP to gRPC Status Code Mapping"). All others are UNKNOWN. */
const byHttp: Readonly<Record<number, number>> = {
  400: Code.Internal,
  401: Code.Unauthenticated,
  403: Code.PermissionDenied,
  404: Code.Unimplemented,
  429: Code.Unavailable,
  502: Code.Unavailable,
  503: Code.Unavailable,
  504: Code.Unavailable,
};

/** What proxies answer in the place of a broker that is there: it is away, or not for this client. With others there is none behind them. */
const ofProxies: readonly number[] = [Code.Unauthenticated, Code.PermissionDenied, Code.Unavailable];

/** What is known of an answer without a status of gRPC's. */
export interface HttpAnswer {
  /** What it says beside its status. */
  said: string | undefined;
  /** What was asked for. Default: gRPC. */
  wanted?: string;
  /** What to look at, where there is no broker. */
  hint?: string;
  cause?: unknown;
}

/** What an answer is that has no status of gRPC's, but one of HTTP's. */
export function byHttpStatus(url: string, http: number, answer: HttpAnswer): CallFailure {
  const { said, wanted = "gRPC", hint, cause } = answer;
  const status = byHttp[http] ?? Code.Unknown;
  const kind = ofProxies.includes(status) ? "status" : "garbled";
  const words = `${url} answered with HTTP ${http}${said ? ` (${said})` : ""} instead of ${wanted}`;
  return withDetails(
    new CallFailure(kind, kind === "garbled" && hint ? `${words}; ${hint}` : words, { status, cause }),
    { httpStatus: http },
  );
}

/** Whether a proxy or another HTTP server responded in place of a broker. */
export function isHttpAnswer(failure: CallFailure): boolean {
  return detailsOf(failure).httpStatus !== undefined;
}

/** What is said of an answer's `location`, without what in it may be a secret. */
export function redirectTo(location: string | null | undefined): string | undefined {
  return location ? `a redirect to ${location.replace(/[?#].*/s, "")}, which is not followed` : undefined;
}

/** `grpc-encoding` only says how messages are compressed that have the flag. One that gRPC does not have is refused at once. */
export function unknownCoding(url: string, coding: string | null): CallFailure | undefined {
  return /^(identity|gzip|deflate|snappy|zstd|br|)$/i.test(coding ?? "")
    ? undefined
    : new CallFailure("garbled", `the answer of ${url} is in the coding "${coding}"`);
}
