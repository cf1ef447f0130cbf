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

/** Checks whether a response header is custom metadata, which must be preserved in a failure. */
export function isCustomField(name: string): boolean {
  return !standardFields.has(name);
}

/** Creates the failure for a gRPC status from a broker. `metadata` holds the response headers and trailers. */
export function statusFailure(code: number, message: string, metadata?: Headers, cause?: unknown): CallFailure {
  const hasCustom = metadata !== undefined && [...metadata].some(([name]) => isCustomField(name));
  // tonic servers enforce grpc-timeout themselves and report it as CANCELED.
  return code === Code.DeadlineExceeded || (code === Code.Canceled && /timeout expired/i.test(message))
    ? new CallFailure("deadline", "the call timed out on the broker", { cause })
    : new CallFailure("status", message, { status: code, metadata: hasCustom ? metadata : undefined, cause });
}

/**
 * Returns the failure for the gRPC status of a response, or `undefined` on success. `trailer` holds the trailers, or
 * the headers of a trailers-only response. Ignores `grpc-status-details-bin`, which only adds detail to the status and
 * which brokers do not send.
 */
export function failureFromGrpcStatus(
  url: string,
  header: Headers,
  trailer: Headers,
  cause?: unknown,
): CallFailure | undefined {
  const status = trailer.get("grpc-status");
  if (status === null) {
    return new CallFailure("lost", `the response from ${url} ended without a status`);
  }
  if (status === "0") {
    return undefined;
  }
  const metadata = new Headers(trailer);
  if (trailer !== header) {
    for (const [name, value] of header) {
      metadata.append(name, value);
    }
  }
  return parseStatus(status, trailer.get("grpc-message"), metadata, cause);
}

/** Creates a failure from a nonzero `grpc-status` and its `grpc-message`. */
export function parseStatus(status: string, message: string | null, metadata?: Headers, cause?: unknown): CallFailure {
  const code = Number.parseInt(status, 10);
  return code >= Code.Canceled && code <= Code.Unauthenticated
    ? statusFailure(code, decodeGrpcMessage(message ?? ""), metadata, cause)
    : statusFailure(Code.Unknown, `invalid grpc-status: ${status}`, metadata, cause);
}

/** Percent-decodes a `grpc-message` value. Returns the value unchanged if its encoding is invalid. */
function decodeGrpcMessage(message: string): string {
  try {
    return decodeURIComponent(message);
  } catch {
    return message;
  }
}

/** Maps HTTP statuses to gRPC codes (see "HTTP to gRPC Status Code Mapping"). All others map to UNKNOWN. */
const codesByHttpStatus: Readonly<Record<number, number>> = {
  400: Code.Internal,
  401: Code.Unauthenticated,
  403: Code.PermissionDenied,
  404: Code.Unimplemented,
  429: Code.Unavailable,
  502: Code.Unavailable,
  503: Code.Unavailable,
  504: Code.Unavailable,
};

/**
 * The gRPC codes of the HTTP errors that a proxy returns if its broker is unavailable or access is denied. Any other
 * code indicates that there is no broker behind the URL.
 */
const proxyErrorCodes: readonly number[] = [Code.Unauthenticated, Code.PermissionDenied, Code.Unavailable];

/** Details of an HTTP response that has no gRPC status. */
export interface HttpResponseDetails {
  /** Additional text from the response. */
  detail: string | undefined;
  /** The expected protocol. Default: gRPC. */
  expectedProtocol?: string;
  /** Troubleshooting advice, shown if there is no broker behind the URL. */
  hint?: string;
  cause?: unknown;
}

/** Classifies a response that has an HTTP status but no gRPC status. */
export function failureFromHttpStatus(url: string, httpStatus: number, response: HttpResponseDetails): CallFailure {
  const { detail, expectedProtocol = "gRPC", cause } = response;
  const hint = httpStatus === 413 ? "the request exceeds a proxy's size limit" : response.hint;
  const status = codesByHttpStatus[httpStatus] ?? Code.Unknown;
  const kind = proxyErrorCodes.includes(status) ? "status" : "garbled";
  const message = `${url} responded with HTTP ${httpStatus}${detail ? ` (${detail})` : ""} instead of ${expectedProtocol}`;
  return withDetails(
    new CallFailure(kind, kind === "garbled" && hint ? `${message}; ${hint}` : message, { status, cause }),
    { httpStatus },
  );
}

/** Whether a proxy or another HTTP server responded in place of a broker. */
export function isHttpFailure(failure: CallFailure): boolean {
  return detailsOf(failure).httpStatus !== undefined;
}

/** Describes a `location` header, omitting the query and fragment, which may contain secrets. */
export function describeRedirect(location: string | null | undefined): string | undefined {
  return location ? `a redirect to ${location.replace(/[?#].*/s, "")}, which is not followed` : undefined;
}

/**
 * Returns a failure for an unknown `grpc-encoding`. Known encodings are accepted, because an encoding applies only to
 * messages that have the compression flag set.
 */
export function detectUnknownEncoding(url: string, encoding: string | null): CallFailure | undefined {
  return /^(identity|gzip|deflate|snappy|zstd|br|)$/i.test(encoding ?? "")
    ? undefined
    : new CallFailure("garbled", `the response from ${url} has the unsupported encoding "${encoding}"`);
}
