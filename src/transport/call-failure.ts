import { detailsOf, withDetails } from "../lib/error-details.ts";

/**
 * How a call failed, in the terms that recovery needs. Every transport translates its runtime's errors into
 * these; nothing above a transport looks at a runtime's error codes.
 */
export type FailureKind =
  /** The broker answered with a gRPC status. */
  | "status"
  /** No connection could be made. Nothing was sent. */
  | "unreachable"
  /** The broker said that it did not process the call (REFUSED_STREAM, GOAWAY). */
  | "refused"
  /** The connection ended with the call in flight: the broker may have processed it. */
  | "lost"
  /** The broker broke the call off without an answer, and the connection stands: it may have processed it. */
  | "reset"
  /** The connection was closed before a word of HTTP/2 came (over fetch: of HTTP): no broker, TLS expected, or a proxy without one behind it. */
  | "silent"
  /** The attempt's time was over: the broker may have processed it. */
  | "deadline"
  /** The caller's signal ended it. */
  | "aborted"
  /** TLS: one side does not trust the other, or does not speak TLS. Nothing was sent. */
  | "untrusted"
  /** The program is not allowed to connect there, by the runtime that it runs in (Deno's `--allow-net`) or a proxy. Nothing was sent. */
  | "forbidden"
  /** The peer does not speak gRPC, or the runtime cannot make the connection. Retrying does not help. */
  | "garbled";

/** Options of {@link CallFailure}. */
export interface CallFailureOptions {
  /** The gRPC status code. */
  status?: number | undefined;
  /** The headers and trailers of the answer. */
  metadata?: Headers | undefined;
  /** The runtime's own error. */
  cause?: unknown;
}

/** A failed call, as transports report it. The transport of your own `TransportFactory` may reject with it, too. */
export class CallFailure extends Error {
  /** Always `"CallFailure"`. */
  override readonly name: string = "CallFailure";
  /** What happened. */
  readonly kind: FailureKind;
  /**
   * The gRPC status code if `kind` is `"status"`. If it is `"garbled"`, the code for the HTTP status, if there was one.
   */
  readonly status: number | undefined;
  /** The headers and trailers of the answer if `kind` is `"status"`. Old brokers put details there. */
  readonly metadata: Headers | undefined;

  /** For transports of your own. */
  constructor(kind: FailureKind, message: string, options: CallFailureOptions = {}) {
    super(message, { cause: options.cause });
    this.kind = kind;
    this.status = options.status;
    this.metadata = options.metadata;
  }
}

/** Whether a broker said so, and not the client or the network. */
export function isAnswer(reason: unknown): reason is CallFailure {
  return reason instanceof CallFailure && reason.kind === "status";
}

/** A copy of `failure` with another message and cause, and without its metadata. */
export function reworded(failure: CallFailure, message: string, cause: unknown): CallFailure {
  return withDetails(new CallFailure(failure.kind, message, { status: failure.status, cause }), detailsOf(failure));
}
