import { createTransport } from "@connectrpc/connect/protocol-grpc-web";
import { type CreateStreamingTransport, maxReceiveBytes } from "../broker-transport.ts";
import { type ConnectTransport, fromConnectTransport } from "../connect/adapter.ts";
import { protocolOptions } from "../connect/protocol-options.ts";
import { withCallFailures } from "../connect/translate.ts";
import type { BrokerTransportOptions } from "../transport-options.ts";
import { createGrpcWebClient } from "./grpc-web-client.ts";
import { createFetchHttpClient } from "./http-client.ts";

/** Creates a Connect gRPC-Web transport that uses the runtime's `fetch`. */
export function createFetchConnectTransport(url: string, options: BrokerTransportOptions): ConnectTransport {
  const { send, close } = createFetchHttpClient(createGrpcWebClient(url, maxReceiveBytes));
  return withCallFailures(createTransport(protocolOptions(url, send, options)), url, { close });
}

/** The `"fetch"` transport, with interceptors applied to every call. */
export const interceptedFetch: CreateStreamingTransport = (url, options) =>
  fromConnectTransport(createFetchConnectTransport(url, options), url);
