import type { Buffer } from "node:buffer";
import { delay } from "../../lib/timers.ts";
import { createServerConnection } from "../http2/connection.ts";
import type { RequestHandler } from "../http2/exchange.ts";
import { grpcHeaders, grpcOkTrailers } from "./grpc-response.ts";
import { createTcpServer, type ListenOptions, type Server } from "./tcp-server.ts";

export interface ServerOptions extends ListenOptions {
  handler: RequestHandler;
}

/**
 * Time to wait for the client to close its side of a connection that the server has ended. The socket is then
 * destroyed.
 */
const lingerMs = 1_000;

export function createHttp2Server({ handler, ...options }: ServerOptions): Server {
  return createTcpServer(options, (socket) => {
    socket.setNoDelay(true);
    let cancelLinger: (() => void) | undefined;
    const connection = createServerConnection({
      write: (bytes) => !socket.writable || socket.write(bytes),
      isFlushed: () => socket.writableLength === 0,
      end() {
        socket.end();
        if (!socket.destroyed) {
          cancelLinger ??= delay(() => socket.destroy(), lingerMs);
        }
      },
      destroy: () => socket.destroy(),
      handler,
      commonHeaders: [grpcHeaders, grpcOkTrailers],
    });
    // Convert to a plain Uint8Array, so that payloads do not expose Buffer methods.
    socket.on("data", ({ buffer, byteOffset, length }: Buffer) =>
      connection.receive(new Uint8Array(buffer, byteOffset, length)),
    );
    socket.on("drain", connection.onDrain);
    socket.on("close", () => {
      cancelLinger?.();
      connection.onClose();
    });
  });
}
