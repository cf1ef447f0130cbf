import type { Buffer } from "node:buffer";
import { type AddressInfo, createServer, type Server as NetServer, type Socket } from "node:net";
import { createServer as createTlsServer } from "node:tls";
import { delay } from "../lib/timers.ts";
import { grpcHead, grpcOk } from "./grpc-response.ts";
import { createServerConnection } from "./http2/connection.ts";
import type { RequestHandler } from "./http2/exchange.ts";
import { listenAgain, listenAnywhere } from "./ports.ts";

/** An HTTP/2 server that can be stopped abruptly and restarted on the same address. */
export interface Server {
  /** Returns the port that the server listens on. It stays the same across restarts. */
  port(): number;
  listening(): boolean;
  /** Whether the server is listening and not suspended. */
  isRunning(): boolean;
  start(): Promise<void>;
  /** Stops reading and writing. Connections stay open, and new ones are still accepted, as after SIGSTOP. */
  suspend(): void;
  resume(): void;
  /** Drops all connections and stops listening. */
  stop(): Promise<void>;
}

export interface ServerOptions {
  host: string;
  port: number;
  tls: { cert: string; key: string; ca?: string | undefined } | undefined;
  handler: RequestHandler;
}

/**
 * Time to wait for the client to close its side of a connection that the server has ended. The socket is then
 * destroyed.
 */
const lingerMs = 1_000;

export function createHttp2Server({ host, port, tls, handler }: ServerOptions): Server {
  let server: NetServer | undefined;
  let listensOn = port;
  let hadPort = false;
  let wanted = false;
  let isSuspended = false;
  const sockets = new Set<Socket>();

  function serve(socket: Socket): void {
    sockets.add(socket);
    socket.setNoDelay(true);
    let cancelLinger: (() => void) | undefined;
    const connection = createServerConnection({
      write: (bytes) => !socket.writable || socket.write(bytes),
      isTaken: () => socket.writableLength === 0,
      end() {
        socket.end();
        if (!socket.destroyed) {
          cancelLinger ??= delay(() => socket.destroy(), lingerMs);
        }
      },
      cut: () => socket.destroy(),
      handler,
      usual: [grpcHead, grpcOk],
    });
    // Convert to a plain Uint8Array, so that payloads do not expose Buffer methods.
    socket.on("data", ({ buffer, byteOffset, length }: Buffer) =>
      connection.receive(new Uint8Array(buffer, byteOffset, length)),
    );
    socket.on("drain", connection.drained);
    socket.on("close", () => {
      sockets.delete(socket);
      cancelLinger?.();
      connection.ended();
    });
    // An abrupt client disconnect is not worth reporting.
    socket.on("error", () => {});
    if (isSuspended) {
      socket.pause().cork();
    }
  }

  function make(): NetServer {
    if (!tls) {
      return createServer(serve);
    }
    const { cert, key, ca } = tls;
    // Like tonic in real brokers, assume HTTP/2 even for clients without ALPN, such as Cloudflare Workers.
    const options = { cert, key, ALPNProtocols: ["h2"] };
    return createTlsServer(ca ? { ...options, ca, requestCert: true, rejectUnauthorized: true } : options, serve);
  }

  function listen(at: number): Promise<NetServer> {
    const made = make();
    return new Promise((resolve, reject) => {
      made.once("error", reject);
      made.listen(at, host, () => {
        made.off("error", reject);
        resolve(made);
      });
    });
  }

  function startListening(): Promise<NetServer> {
    if (hadPort) {
      return listenAgain(() => listen(listensOn));
    }
    return port === 0 ? listenAnywhere(listen) : listen(port);
  }

  return {
    port: () => listensOn,
    listening: () => server !== undefined,
    isRunning: () => server !== undefined && !isSuspended,
    suspend() {
      isSuspended = true;
      for (const socket of sockets) {
        socket.pause().cork();
      }
    },
    resume() {
      isSuspended = false;
      for (const socket of sockets) {
        socket.resume().uncork();
      }
    },
    async start() {
      wanted = true;
      const made = await startListening();
      if (!wanted) {
        // stop() was called while waiting for the port.
        made.close();
        return;
      }
      hadPort = true;
      listensOn = (made.address() as AddressInfo).port;
      server = made;
    },
    async stop() {
      // Do not wait for the callback of close(): Deno before 2.7 miscounts connections and may never call it.
      server?.close();
      server = undefined;
      wanted = false;
      isSuspended = false;
      const closed = [...sockets].map((socket) => new Promise((resolve) => socket.once("close", resolve).destroy()));
      await Promise.all(closed);
    },
  };
}
