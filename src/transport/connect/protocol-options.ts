import type { CommonTransportOptions, UniversalClientFn } from "@connectrpc/connect/protocol";
import { maxReceiveBytes } from "../broker-transport.ts";
import type { BrokerTransportOptions } from "../transport-options.ts";

/** Returns the options for Connect's gRPC and gRPC-Web transports: binary format, without compression. */
export function protocolOptions(
  baseUrl: string,
  httpClient: UniversalClientFn,
  { interceptors = [] }: BrokerTransportOptions,
): CommonTransportOptions {
  return {
    baseUrl,
    httpClient,
    interceptors,
    useBinaryFormat: true,
    acceptCompression: [],
    sendCompression: null,
    compressMinBytes: Number.MAX_SAFE_INTEGER,
    readMaxBytes: maxReceiveBytes,
    // The producer enforces the size limit, with a clearer error.
    writeMaxBytes: Number.MAX_SAFE_INTEGER,
  };
}
