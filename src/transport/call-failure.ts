import { checkArguments } from "../lib/arguments.ts";
import { detailsOf, withDetails } from "../lib/error-details.ts";

/**
 * The category of a failed call. The category determines how the client recovers. Transports translate
 * runtime-specific errors into these categories.
 */
export type FailureKind =
  /** The broker responded with a gRPC error status. */
  | "status"
  /** The connection could not be established. Nothing was sent. */
  | "unreachable"
  /** The broker reported that it did not process the call (REFUSED_STREAM or GOAWAY). */
  | "refused"
  /** The connection closed while the call was in flight. The broker may have processed the call. */
  | "lost"
  /** The broker reset the stream, but the connection is still open. The broker may have processed the call. */
  | "reset"
  /**
   * The connection closed before any HTTP/2 data arrived. With `fetch`, this applies to any HTTP version. Possible
   * causes:
   *
   * - The server is not a broker.
   * - The server expects TLS.
   * - The server is a proxy with no broker behind it.
   */
  | "silent"
  /** The attempt timed out. The broker may have processed the call. */
  | "deadline"
  /** The caller's signal aborted the call. */
  | "aborted"
  /** The TLS handshake failed. Either a certificate is untrusted or one side does not use TLS. Nothing was sent. */
  | "untrusted"
  /**
   * The runtime or a proxy denied the connection. For example, Deno denies connections without `--allow-net`. Nothing
   * was sent.
   */
  | "forbidden"
  /** The server does not support gRPC, or the runtime cannot open the connection. The call is not retried. */
  | "garbled";

/** Options for the {@link CallFailure} constructor. */
export interface CallFailureOptions {
  /** The gRPC status code. */
  status?: number | undefined;
  /** The response headers and trailers. */
  metadata?: Headers | undefined;
  /** The underlying runtime error. */
  cause?: unknown;
}

/**
 * An error that a transport reports for a failed call. A custom transport can reject with this error to control how the
 * client recovers. See `TransportFactory`.
 *
 * @example
 * ```ts
 * throw new CallFailure("unreachable", "the tunnel is not open");
 * ```
 */
export class CallFailure extends Error {
  /** Always `"CallFailure"`. */
  override readonly name: string = "CallFailure";
  /** The category of the failure. */
  readonly kind: FailureKind;
  /**
   * The gRPC status code. Set if `kind` is `"status"`. Also set if `kind` is `"garbled"` and the server returned an
   * HTTP error. In that case, the value is the gRPC equivalent of the HTTP status.
   */
  readonly status: number | undefined;
  /** The response headers and trailers. Set if `kind` is `"status"` and the response has custom metadata. */
  readonly metadata: Headers | undefined;

  /** Creates a failure of the given kind. Intended for custom transports. */
  constructor(kind: FailureKind, message: string, options: CallFailureOptions = {}) {
    super(message, { cause: options.cause });
    checkArguments("CallFailure(kind, message, options)", 3, arguments);
    this.kind = kind;
    this.status = options.status;
    this.metadata = options.metadata;
  }
}

/** Checks whether `reason` is a gRPC error status, as opposed to a client or network failure. */
export function isStatusFailure(reason: unknown): reason is CallFailure {
  return reason instanceof CallFailure && reason.kind === "status";
}

/** Returns a copy of `failure` with a different message and cause, and without its metadata. */
export function copyWithMessage(failure: CallFailure, message: string, cause: unknown): CallFailure {
  return withDetails(new CallFailure(failure.kind, message, { status: failure.status, cause }), detailsOf(failure));
}
