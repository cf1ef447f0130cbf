import { Code, ConnectError } from "@connectrpc/connect";
import { withDetails } from "../../lib/error-details.ts";
import { CallFailure } from "../call-failure.ts";
import { findCause, isForbidden, notHttp2Hint } from "../error-causes.ts";
import { plainWords } from "../error-words.ts";
import { byHttpStatus, failureByStatus, redirectTo, statusFailure } from "../grpc/status.ts";
import { inadequateSecurity } from "../http2/error-code.ts";

// One translation for every transport that is built on Connect. Codes alone do not tell what happened: a broker
// that dies in the middle of a call shows as CANCELED, just as the caller's own abort does, and a refused stream
// as INTERNAL or UNAVAILABLE. What the broker said is told from what the runtime made up by the answer's metadata.

/** What the transport itself knows about the call. */
export interface CallFacts {
  /** The caller's signal. */
  signal: AbortSignal | undefined;
  /** Whether the broker has ever spoken HTTP/2 on this transport; `undefined` where that cannot be seen. */
  spokeHttp2: boolean | undefined;
  /** Whether the connection is still there; left out where that cannot be seen. */
  connected?: boolean | undefined;
  url: string;
}

export function toCallFailure(reason: unknown, facts: CallFacts): CallFailure {
  if (reason instanceof CallFailure) {
    return reason;
  }
  const dial = findCause(reason, (cause) => cause instanceof CallFailure) as CallFailure | undefined;
  if (facts.signal?.aborted) {
    return new CallFailure("aborted", "the call was aborted", { cause: reason });
  }
  if (dial) {
    return dial;
  }
  const error = ConnectError.from(reason);
  const text = error.rawMessage;
  const { metadata } = error;
  if (metadata.has("grpc-status")) {
    // Connect goes by HTTP's status where there are both, and gRPC's counts. A status that gRPC does not have is UNKNOWN, not INTERNAL.
    const failure =
      httpStatus(error) === undefined && !text.startsWith("invalid grpc-status")
        ? statusFailure(error.code, text, metadata, reason)
        : failureByStatus(facts.url, metadata, metadata, reason);
    if (failure) {
      return failure;
    }
  }
  if (error.code === Code.DeadlineExceeded) {
    return new CallFailure("deadline", `${facts.url} did not answer in time`, { cause: reason });
  }
  // Bun's words for a stream that it did not open any more.
  if (/REFUSED_STREAM|New streams cannot be created|ERR_HTTP2_GOAWAY_SESSION/.test(plainWords(reason))) {
    return new CallFailure("refused", `${facts.url} refused the call: ${text}`, { cause: reason });
  }
  if (isForbidden(plainWords(reason))) {
    return new CallFailure("forbidden", `cannot connect to ${facts.url}: ${plainWords(reason)}`, { cause: reason });
  }
  if (/certificate|alert/i.test(plainWords(reason))) {
    return new CallFailure("untrusted", `TLS with ${facts.url} failed: ${plainWords(reason)}`, { cause: reason });
  }
  // A lost connection ends its calls in the same words.
  if (facts.connected && /stream closed with error code/i.test(plainWords(reason))) {
    const failure = new CallFailure("reset", `${facts.url} broke the call off: ${text}`, { cause: reason });
    // Node and connect-node report the code only as text. No other one changes what happens next.
    return withDetails(failure, /INADEQUATE_SECURITY/.test(text) ? { resetCode: inadequateSecurity } : undefined);
  }
  // Connect reports this as INVALID_ARGUMENT, as if the caller were to blame.
  if (facts.connected && text.includes("incomplete envelope")) {
    return new CallFailure("garbled", `${facts.url} ended its answer within a message`);
  }
  return (
    notGrpc(error, facts) ??
    new CallFailure("lost", `the connection to ${facts.url} was lost: ${text}`, { cause: reason })
  );
}

/** HTTP's status, where Connect goes by it: it makes a code of it, and says which it was in words. */
export function httpStatus({ rawMessage }: ConnectError): number | undefined {
  const [, status] = /^HTTP (\d{3})$/.exec(rawMessage) ?? [];
  return status === undefined ? undefined : Number(status);
}

/** An answer over HTTP that is not gRPC, or no HTTP/2 at all. */
function notGrpc(error: ConnectError, facts: CallFacts): CallFailure | undefined {
  const text = error.rawMessage;
  const http = httpStatus(error);
  if (http) {
    return byHttpStatus(facts.url, http, { said: redirectTo(error.metadata.get("location")), cause: error });
  }
  if (/content.type/i.test(text)) {
    return new CallFailure("garbled", `${facts.url} does not speak gRPC: ${text}`, { cause: error });
  }
  if (facts.spokeHttp2 === false) {
    const detail = plainWords(error);
    const kind = /protocol.?error|ERR_HTTP2_(ERROR|SESSION_ERROR)|frame|preface|invalid/i.test(detail)
      ? "garbled"
      : "silent";
    return new CallFailure(kind, `${facts.url} does not speak HTTP/2 (${detail}); ${notHttp2Hint(facts.url)}`, {
      cause: error,
    });
  }
  return undefined;
}
