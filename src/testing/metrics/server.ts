import type { Socket } from "node:net";
import { utf8 } from "../../lib/bytes.ts";
import { createTcpServer, type Server } from "../server/tcp-server.ts";
import type { MetricsRegistry } from "./registry.ts";

/**
 * Serves a broker's Prometheus page over HTTP/1.1. Like a real exporter, it uses neither TLS nor authentication, and
 * responds on any path. It does not use `node:http`, which the simulation lacks.
 */
export function createMetricsServer(host: string, port: number, registry: MetricsRegistry): Server {
  function serve(socket: Socket): void {
    socket.once("data", () => {
      const page = registry.render();
      const headers = `content-type: text/plain\r\ncontent-length: ${utf8.encode(page).length}\r\nconnection: close`;
      socket.end(`HTTP/1.1 200 OK\r\n${headers}\r\n\r\n${page}`);
    });
  }
  return createTcpServer({ host, port, tls: undefined }, serve);
}
