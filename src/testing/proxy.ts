import { grpcHeaders } from "./grpc-response.ts";
import { headerOf, type RequestHandler } from "./http2/exchange.ts";
import { createHttp2Server, type Server } from "./server.ts";

/** The error message that Envoy returns if it cannot reach a broker. Clients see the same error as in production. */
export const brokerUnreachable = "upstream connect error or disconnect/reset before headers";

export interface ProxyOptions {
  host: string;
  tls: { cert: string; key: string; ca?: string | undefined } | undefined;
  /** Finds the broker with this advertised URL, or any broker if the URL is `undefined`. */
  route(brokerUrl: string | undefined): RequestHandler | undefined;
}

/** Emulates Danube's Envoy proxy, which serves the whole cluster on one address and routes each request by a header. */
export function createProxy({ host, tls, route }: ProxyOptions): { server: Server } {
  const handler: RequestHandler = (exchange) => {
    const broker = route(headerOf(exchange, "x-danube-broker-url"));
    if (broker) {
      broker(exchange);
      return;
    }
    exchange.respond([...grpcHeaders, "grpc-status", "14", "grpc-message", brokerUnreachable], true);
  };
  return { server: createHttp2Server({ host, port: 0, tls, handler }) };
}
