import { createTransport } from "@connectrpc/connect/protocol-grpc-web";
import { type CreateStreamingTransport, maxReceiveBytes } from "../broker-transport.ts";
import { type ConnectTransport, fromConnectTransport, reportSent } from "../connect/adapter.ts";
import { protocolOptions } from "../connect/protocol-options.ts";
import { withCallFailures } from "../connect/translate.ts";
import type { BrokerTransportOptions } from "../transport-options.ts";
import { createGrpcWebClient, type GrpcWebClient } from "./grpc-web-client.ts";
import { createFetchHttpClient } from "./http-client.ts";

/** Creates a Connect gRPC-Web transport that uses the runtime's `fetch`. */
export function createFetchConnectTransport(
  url: string,
  options: BrokerTransportOptions,
  client: GrpcWebClient = createGrpcWebClient(url, maxReceiveBytes),
): ConnectTransport {
  const { send, close } = createFetchHttpClient(client);
  return withCallFailures(createTransport(protocolOptions(url, send, options)), url, { close });
}

/** The `"fetch"` transport, with interceptors applied to every call. */
export const interceptedFetch: CreateStreamingTransport = (url, options) => {
  const client = createGrpcWebClient(url, maxReceiveBytes, options.isReplacement);
  const interceptors = [...(options.interceptors ?? []), reportSent];
  const transport = createFetchConnectTransport(url, { ...options, interceptors }, client);
  return { ...fromConnectTransport(transport, url, true), isPooled: client.isPooled };
};
