import type { CreateStreamingTransport } from "../broker-transport.ts";
import { type ConnectTransport, overConnect } from "../connect/over-connect.ts";
import { transportOver } from "../connect/transport-over.ts";
import { inTurns } from "../connect/turns.ts";
import type { BrokerTransportOptions } from "../transport-options.ts";
import { createNodeHttpClient } from "./http-client.ts";
import { createNodeSession } from "./session.ts";

/** Connect's gRPC over node:http2: Node, Deno and Bun. The first call opens the connection. */
export function nodeConnect(url: string, options: BrokerTransportOptions): ConnectTransport {
  const session = createNodeSession(url, options);
  return transportOver("grpc", url, options, {
    httpClient: createNodeHttpClient(session, url),
    close: session.close,
  });
}

export const createNodeTransport: CreateStreamingTransport = inTurns((url, options) =>
  overConnect(nodeConnect(url, options), url),
);
