import { type CreateTransport, maxReceiveBytes } from "../broker-transport.ts";
import type { BuiltInTransport } from "../select-transport.ts";
import { noDialOptions } from "./dial-options.ts";
import { createGrpcWebClient } from "./grpc-web-client.ts";
import { createFetchUnary } from "./unary.ts";

/** Creates a transport that uses `fetch`: gRPC-Web through a proxy, or gRPC where the runtime supports HTTP/2. */
export const fetchTransport: CreateTransport = (url, options) =>
  createFetchUnary(createGrpcWebClient(url, maxReceiveBytes, options.isReplacement), url, maxReceiveBytes);

/** The `"fetch"` transport, which is the same in all runtimes. */
export const builtInFetch: BuiltInTransport = {
  create: fetchTransport,
  checkDialOptions: noDialOptions,
};
