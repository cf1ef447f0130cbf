/** A protocol violation by the peer (RFC 9113 §5.4). */
class Http2ProtocolError extends Error {
  readonly code: number;

  constructor(code: number, message: string) {
    super(`${message} (${errorCodeName(code)})`);
    this.code = code;
  }
}

/** A connection error (§5.4.1). It is handled by sending GOAWAY with the error code and closing the connection. */
export class ConnectionError extends Http2ProtocolError {}

/** A stream error (§5.4.2). It is handled by sending RST_STREAM with the error code. */
export class StreamError extends Http2ProtocolError {}

/** The category of a stream failure, as reported to the caller. */
export type StreamFailureKind =
  /** The request was not sent or not processed, so it can be retried on another connection. */
  | "refused"
  /** The peer sent RST_STREAM. It may have processed the request. */
  | "reset"
  /** The connection closed. The peer may have processed the request. */
  | "lost"
  /** The peer violated the protocol. */
  | "malformed";

/** The error of a stream that did not complete. */
export class StreamFailure extends Error {
  readonly kind: StreamFailureKind;
  /** The error code of the RST_STREAM or GOAWAY frame, if any. */
  readonly code: number | undefined;

  constructor(kind: StreamFailureKind, message: string, options: { code?: number | undefined; cause?: unknown } = {}) {
    super(message, { cause: options.cause });
    this.kind = kind;
    this.code = options.code;
  }
}

// Indexed by error code.
const errorCodeNames = [
  "NO_ERROR",
  "PROTOCOL_ERROR",
  "INTERNAL_ERROR",
  "FLOW_CONTROL_ERROR",
  "SETTINGS_TIMEOUT",
  "STREAM_CLOSED",
  "FRAME_SIZE_ERROR",
  "REFUSED_STREAM",
  "CANCEL",
  "COMPRESSION_ERROR",
  "CONNECT_ERROR",
  "ENHANCE_YOUR_CALM",
  "INADEQUATE_SECURITY",
  "HTTP_1_1_REQUIRED",
];

/** Returns the name of an HTTP/2 error code, for use in error messages. */
export function errorCodeName(code: number): string {
  return errorCodeNames[code] ?? `error ${code}`;
}
