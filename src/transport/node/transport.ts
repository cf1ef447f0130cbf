import type { Transport } from "@connectrpc/connect";
import { createGrpcTransport } from "@connectrpc/connect-node";
import { type CreateStreamingTransport, maxReceiveBytes } from "../broker-transport.ts";
import { type ConnectTransport, fromConnectTransport } from "../connect/adapter.ts";
import { withStreamLimit } from "../connect/stream-limiter.ts";
import { withCallFailures } from "../connect/translate.ts";
import type { BrokerTransportOptions } from "../transport-options.ts";
import { createNodeSession } from "./session.ts";
import { createSessionManager } from "./session-manager.ts";

/** Creates a connect-node gRPC transport that uses our session management. The first call opens the connection. */
export function createNodeConnectTransport(url: string, options: BrokerTransportOptions): ConnectTransport {
  const { interceptors = [] } = options;
  const session = createNodeSession(url, options);

  /** Creates a transport for one call, because connect-node does not pass a call's signal to its session manager. */
  function prepareCall(callerSignal: AbortSignal | undefined): { transport: Transport; signal: AbortSignal } {
    const sessionManager = createSessionManager(session, url, callerSignal);
    const transport = createGrpcTransport({
      baseUrl: url,
      sessionManager,
      interceptors,
      acceptCompression: [],
      readMaxBytes: maxReceiveBytes,
    });
    return { transport, signal: sessionManager.signal };
  }

  const perCall: Transport = {
    unary(method, callerSignal, ...rest) {
      const { transport, signal } = prepareCall(callerSignal);
      return transport.unary(method, signal, ...rest);
    },
    stream(method, callerSignal, ...rest) {
      const { transport, signal } = prepareCall(callerSignal);
      return transport.stream(method, signal, ...rest);
    },
  };
  return withCallFailures(perCall, url, session);
}

export const createNodeTransport: CreateStreamingTransport = withStreamLimit((url, options) =>
  fromConnectTransport(createNodeConnectTransport(url, options), url),
);
