import type { UniversalClientFn } from "@connectrpc/connect/protocol";
import { CallFailure } from "../call-failure.ts";
import type { BrokerTransportOptions } from "../transport-options.ts";
import { binaryTransport } from "./binary-transport.ts";
import { toCallFailure } from "./failure.ts";
import type { ConnectTransport } from "./over-connect.ts";
import { translated } from "./translate.ts";

/** What Connect makes its calls over. */
export interface Over {
  httpClient: UniversalClientFn;
  /** Ends what `httpClient` has under way, and to come. */
  close(): void;
}

/** A protocol of Connect's, over an HTTP client of ours. */
export function transportOver(
  protocol: "grpc" | "grpc-web",
  url: string,
  { interceptors = [] }: BrokerTransportOptions,
  { httpClient, close }: Over,
): ConnectTransport {
  const connect = binaryTransport(protocol, url, httpClient, interceptors);
  let closed = false;
  return {
    ...translated(connect, (reason, signal) =>
      closed && !signal?.aborted
        ? new CallFailure("lost", `the connection to ${url} was given up`, { cause: reason })
        : toCallFailure(reason, { url, signal, spokeHttp2: undefined }),
    ),
    close() {
      closed = true;
      close();
    },
  };
}
