import type { GrpcTransportOptions } from "@connectrpc/connect-node";
import type { CallFailure } from "../call-failure.ts";
import { toConnectError } from "../connect/connect-errors.ts";
import type { NodeRequest, NodeSession } from "./session.ts";

type SessionManager = NonNullable<GrpcTransportOptions["sessionManager"]>;

/**
 * Adapts a session to connect-node's session manager interface for one call. The default manager crashes the process on
 * `close()` after an invalid frame, and does not report whether a failed call was sent.
 *
 * Pass the returned `signal` to connect-node instead of the caller's signal, because connect-node resets the stream as
 * soon as its signal aborts, and resets must be rate-limited.
 */
export function createSessionManager(
  session: NodeSession,
  url: string,
  callerSignal: AbortSignal | undefined,
): SessionManager & { readonly signal: AbortSignal } {
  const controller = new AbortController();
  const abort = () => controller.abort(callerSignal?.reason);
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
    signal: controller.signal,
    authority: new URL(url).origin,
    async request(_method, path, headers) {
      current = await session.request(path, headers, callerSignal).catch((failure: CallFailure) => {
        throw toConnectError(failure);
      });
      failIfNoResponse(current.stream);
      readEarly(current.stream);
      return current.stream;
    },
    // Only the keepalive of the default session manager uses this notification.
    notifyResponseByteRead() {},
  };
}

/**
 * Fails a stream that closes without a response. If the stream closes without an error code, connect-node would
 * otherwise wait until the call times out.
 */
function failIfNoResponse(stream: NodeRequest["stream"]): void {
  let hasResponse = false;
  stream.once("response", () => {
    hasResponse = true;
  });
  stream.once("close", () => {
    if (!hasResponse) {
      const { rstCode } = stream;
      // If connect-node recognizes the code, its listener runs before this microtask and reports that code.
      queueMicrotask(() =>
        stream.emit("error", new Error(`the stream was closed without a response (code ${rstCode})`)),
      );
    }
  });
}

/**
 * Starts reading before the response arrives. Node 26.10 reports "Premature close" if iteration starts after the whole
 * response has arrived, which happens over TLS.
 */
function readEarly(stream: NodeRequest["stream"]): void {
  const chunks = stream[Symbol.asyncIterator]();
  const first = chunks.next();
  // connect-node also listens for errors, and does not read a stream that fails before the response.
  first.catch(() => {});
  stream[Symbol.asyncIterator] = async function* () {
    const { done, value } = await first;
    if (!done) {
      yield value;
      yield* chunks;
    }
    return undefined;
  };
}
