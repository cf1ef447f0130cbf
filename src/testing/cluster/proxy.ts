import { onAbort } from "../../lib/abort.ts";
import { type Exchange, headerOf, type RequestHandler } from "../http2/exchange.ts";
import { grpcHeaders } from "../server/grpc-response.ts";
import { createHttp2Server } from "../server/server.ts";
import type { Server } from "../server/tcp-server.ts";
import type { BrokerNode } from "./nodes.ts";

/** The error message that Envoy returns if it cannot reach a broker. Clients see the same error as in production. */
export const brokerUnreachable = "upstream connect error or disconnect/reset before headers";

const unavailableHeaders = [...grpcHeaders, "grpc-status", "14", "grpc-message", brokerUnreachable];

export interface ProxyOptions {
  host: string;
  tls: { cert: string; key: string; ca?: string | undefined } | undefined;
  /** Finds the broker with this advertised URL, or any broker if the URL is `undefined`. */
  route(brokerUrl: string | undefined): BrokerNode | undefined;
}

/** Emulates Danube's Envoy proxy, which serves the whole cluster on one address and routes each request by a header. */
export function createProxy({ host, tls, route }: ProxyOptions): { server: Server } {
  const handler: RequestHandler = (exchange) => {
    const node = route(headerOf(exchange, "x-danube-broker-url"));
    if (node) {
      forward(exchange, node);
    } else {
      exchange.respond(unavailableHeaders, true);
    }
  };
  return { server: createHttp2Server({ host, port: 0, tls, handler }) };
}

/** Passes a call to a broker. Nothing passes while the broker is suspended, and the call fails if it is killed. */
function forward(client: Exchange, { server, handler, lifetime }: BrokerNode): void {
  let hasResponded = false;
  const stopListening = onAbort(lifetime.signal, () => {
    hasResponded ? client.reset() : client.respond(unavailableHeaders, true);
    upstream.onAbort();
  });
  const finish = (action: () => void) =>
    server.whenRunning(() => {
      stopListening?.();
      action();
    });
  const upstream: Exchange = {
    path: client.path,
    fields: client.fields,
    body: client.body,
    isEnded: () => client.isEnded(),
    onAbort() {},
    onSent() {},
    respond(fields, end) {
      (end ? finish : server.whenRunning)(() => {
        hasResponded = true;
        client.respond(fields, end);
      });
    },
    write(bytes) {
      if (server.isRunning()) {
        return client.write(bytes);
      }
      server.whenRunning(() => client.write(bytes) && upstream.onSent());
      return false;
    },
    end: (trailers) => finish(() => client.end(trailers)),
    reset: () => finish(() => client.reset()),
    dropConnection: () => client.dropConnection(),
  };
  client.onAbort = () => finish(() => upstream.onAbort());
  client.onSent = () => upstream.onSent();
  server.whenRunning(() => handler(upstream));
}
