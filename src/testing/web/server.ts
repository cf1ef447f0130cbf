import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import { createServer as createTlsServer } from "node:https";
import type { AddressInfo } from "node:net";
import { listenOnFreePort } from "../server/ports.ts";
import type { BrokerOptions, WebOptions } from "../types.ts";
import { applyCors } from "./cors.ts";
import { createGrpcWebHandler, type Route } from "./handler.ts";

export interface WebServerOptions extends WebOptions {
  host: string;
  tls: BrokerOptions["tls"];
  route: Route;
}

export interface WebServer {
  readonly port: number;
  /** Stops listening, and closes all connections. */
  stop(): void;
}

/**
 * Starts a gRPC-Web gateway in front of the brokers. It uses HTTP/1.1, because browsers support HTTP/2 only over TLS.
 */
export async function startWebServer({ host, port = 0, origins, tls, route }: WebServerOptions): Promise<WebServer> {
  const serveCall = createGrpcWebHandler(route);

  function serve(request: IncomingMessage, response: ServerResponse): void {
    if (applyCors(request, response, origins)) {
      // RPC errors are sent as a status, so a rejection means a disconnected client or a malformed request.
      serveCall(request, response).catch(() => response.destroy());
    }
  }

  function listen(listenPort: number): Promise<Server> {
    const server = tls ? createTlsServer({ ...tls, requestCert: Boolean(tls.ca) }, serve) : createServer(serve);
    // Disable the idle timeout, because a call would fail if a client reused a connection just as the server closed it.
    server.keepAliveTimeout = 0;
    return new Promise((resolve, reject) => {
      server.once("error", reject);
      server.listen(listenPort, host, () => resolve(server));
    });
  }

  const server = await (port === 0 ? listenOnFreePort(listen) : listen(port));
  return {
    port: (server.address() as AddressInfo).port,
    stop() {
      // In this order, because older versions of Deno leave the connections of a closed server open.
      server.closeAllConnections();
      server.close();
    },
  };
}
