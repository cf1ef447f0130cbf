import type { GrpcTransportOptions } from "@connectrpc/connect-node";
import type { CallFailure } from "../call-failure.ts";
import { toConnectError } from "../connect/connect-errors.ts";
import type { NodeRequest, NodeSession } from "./session.ts";

type SessionManager = NonNullable<GrpcTransportOptions["sessionManager"]>;

/**
 * Presents a session to connect-node, for one call. Its stock manager crashes the process on `close()` after an invalid
 * frame, and cannot tell whether a failed call was sent.
 *
 * Pass `signal` to connect-node in place of the caller's: it resets the stream on abort, and resets must be paced.
 */
export function createSessionManager(
  session: NodeSession,
  url: string,
  callerSignal: AbortSignal | undefined,
): SessionManager & { readonly signal: AbortSignal } {
  const paced = new AbortController();
  const abort = () => paced.abort(callerSignal?.reason);
  let current: NodeRequest | undefined;

  function onCallerAbort(): void {
    if (current && !current.stream.closed) {
      current.cancel(abort);
    } else {
      abort();
    }
  }

  if (callerSignal?.aborted) {
    abort();
  }
  callerSignal?.addEventListener("abort", onCallerAbort, { once: true });

  return {
    signal: paced.signal,
    authority: new URL(url).origin,
    async request(_method, path, headers) {
      current = await session.request(path, headers, callerSignal).catch((failure: CallFailure) => {
        throw toConnectError(failure);
      });
      failIfUnanswered(current.stream);
      return current.stream;
    },
    // Only the stock manager's keepalive needs this.
    notifyResponseByteRead() {},
  };
}

/** connect-node waits for its timeout if a stream closes with neither a response nor an error code. */
function failIfUnanswered(stream: NodeRequest["stream"]): void {
  let hasResponse = false;
  stream.once("response", () => {
    hasResponse = true;
  });
  stream.once("close", () => {
    if (!hasResponse) {
      const { rstCode } = stream;
      // With a code that connect-node knows, its own listener runs next and reports that code.
      queueMicrotask(() =>
        stream.emit("error", new Error(`the stream was closed without a response (code ${rstCode})`)),
      );
    }
  });
}
