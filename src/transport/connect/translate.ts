import { Code, ConnectError, type Transport } from "@connectrpc/connect";
import { describe } from "../../lib/check.ts";
import { syncResult } from "../../lib/user-callbacks.ts";
import type { CreateStreamingTransport } from "../broker-transport.ts";
import { CallFailure } from "../call-failure.ts";
import type { TransportFactory } from "../select-transport.ts";
import type { TransportOptions } from "../transport-options.ts";
import { type ConnectTransport, overConnect } from "./adapter.ts";
import { type CallFacts, httpStatus, toCallFailure } from "./failure.ts";

/** The connection underneath a built-in Connect transport. */
interface Connection {
  /** Whether the broker has ever sent HTTP/2 data. Omitted if the transport cannot detect HTTP/2 data. */
  spokeHttp2?(): boolean;
  connected?(): boolean;
  /** Ends all calls, including future ones. */
  close(): void;
}

/** Wraps `transport` so that its calls reject with a {@link CallFailure}. */
export function withCallFailures(transport: Transport, url: string, connection: Connection): ConnectTransport {
  let closed = false;

  function toFailure(reason: unknown, signal: AbortSignal | undefined): CallFailure {
    if (closed && !signal?.aborted) {
      return new CallFailure("lost", `the connection to ${url} was closed by the client`, { cause: reason });
    }
    const facts: CallFacts = {
      url,
      signal,
      spokeHttp2: connection.spokeHttp2?.(),
      connected: connection.connected?.(),
    };
    return toCallFailure(reason, facts);
  }

  return {
    ...translated(transport, toFailure),
    close() {
      closed = true;
      connection.close();
    },
  };
}

/** Wraps `transport` so that its errors are translated by `failure`. */
function translated(
  transport: Transport,
  failure: (reason: unknown, signal: AbortSignal | undefined) => CallFailure,
): Transport {
  return {
    async unary(method, signal, timeoutMs, header, input, contextValues) {
      try {
        return await transport.unary(method, signal, timeoutMs, header, input, contextValues);
      } catch (reason) {
        throw failure(reason, signal);
      }
    },
    async stream(method, signal, timeoutMs, header, input, contextValues) {
      try {
        const response = await transport.stream(method, signal, timeoutMs, header, input, contextValues);
        return { ...response, message: messages(response.message, (reason) => failure(reason, signal)) };
      } catch (reason) {
        throw failure(reason, signal);
      }
    },
  };
}

async function* messages<T>(source: AsyncIterable<T>, failure: (reason: unknown) => CallFailure): AsyncGenerator<T> {
  try {
    yield* source;
  } catch (reason) {
    throw failure(reason);
  }
}

/** Codes that transports generate locally. All other codes are assumed to come from the broker. */
const ownCodes: readonly Code[] = [Code.Canceled, Code.Unknown, Code.DeadlineExceeded, Code.Internal];

/**
 * Adapts a custom Connect transport, which does not need to implement `close` or use {@link CallFailure}. The `tls`
 * option is passed to the factory unchanged, so function-valued settings are not resolved here.
 */
export function adapted(create: TransportFactory): CreateStreamingTransport {
  return (url, options) => {
    const given = syncResult(create(url, options as TransportOptions));
    if (typeof given?.unary !== "function") {
      throw new TypeError(`"transport" must return a Connect transport, received ${describe(given)}`);
    }
    const failure = (reason: unknown, signal: AbortSignal | undefined) =>
      reason instanceof ConnectError &&
      !signal?.aborted &&
      !ownCodes.includes(reason.code) &&
      httpStatus(reason) === undefined
        ? new CallFailure("status", reason.rawMessage, {
            status: reason.code,
            metadata: reason.metadata,
            cause: reason,
          })
        : toCallFailure(reason, { url, signal, spokeHttp2: undefined });
    return overConnect({ ...translated(given, failure), close: () => given.close?.() }, url);
  };
}
