import { Code, ConnectError } from "@connectrpc/connect";
import type { CallFailure, FailureKind } from "../call-failure.ts";
import * as ErrorCode from "../http2/error-code.ts";
import { StreamFailure } from "../http2/failures.ts";

/**
 * Converts a failure to a `ConnectError` for interceptors, with the status code that gRPC over HTTP/2 specifies. The
 * failure becomes the error's cause.
 */
export function toConnectError(failure: CallFailure): ConnectError {
  return new ConnectError(failure.message, codeOf(failure), undefined, undefined, failure);
}

const codesByKind: { readonly [kind in FailureKind]: Code } = {
  status: Code.Unknown,
  unreachable: Code.Unavailable,
  refused: Code.Unavailable,
  lost: Code.Unavailable,
  reset: Code.Internal,
  silent: Code.Unavailable,
  deadline: Code.DeadlineExceeded,
  aborted: Code.Canceled,
  untrusted: Code.Unavailable,
  forbidden: Code.PermissionDenied,
  garbled: Code.Unknown,
};

/** The RST_STREAM codes that do not map to INTERNAL (see "Errors" in gRPC's PROTOCOL-HTTP2). */
const codesByResetCode: ReadonlyMap<number | undefined, Code> = new Map([
  [ErrorCode.cancel, Code.Canceled],
  [ErrorCode.refusedStream, Code.Unavailable],
  [ErrorCode.enhanceYourCalm, Code.ResourceExhausted],
  [ErrorCode.inadequateSecurity, Code.PermissionDenied],
]);

function codeOf({ kind, status, cause }: CallFailure): Code {
  const reset = kind === "reset" && cause instanceof StreamFailure ? codesByResetCode.get(cause.code) : undefined;
  return status ?? reset ?? codesByKind[kind];
}
