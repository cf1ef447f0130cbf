import { type AddressInfo, createServer, type Server as NetServer, type Socket } from "node:net";
import { createServer as createTlsServer } from "node:tls";
import { listenOnFreePort, listenWithRetry } from "./ports.ts";

/** A server that can be stopped abruptly and restarted on the same address. */
export interface Server {
  /** Returns the port that the server listens on. It stays the same across restarts. */
  port(): number;
  isListening(): boolean;
  /** Whether the server is listening and not suspended. */
  isRunning(): boolean;
  start(): Promise<void>;
  /** Stops reading and writing. Connections stay open, and new ones are still accepted, as after SIGSTOP. */
  suspend(): void;
  resume(): void;
  /** Runs `callback` now, or when the suspended server resumes. */
  whenRunning(callback: () => void): void;
  /** Drops all connections and stops listening. */
  stop(): Promise<void>;
}

export interface ListenOptions {
  host: string;
  port: number;
  tls: { cert: string; key: string; ca?: string | undefined } | undefined;
}

export function createTcpServer({ host, port, tls }: ListenOptions, onConnection: (socket: Socket) => void): Server {
  let server: NetServer | undefined;
  let boundPort = port;
  let hasListened = false;
  let shouldListen = false;
  let isSuspended = false;
  const sockets = new Set<Socket>();
  let onResume: (() => void)[] = [];

  function serve(socket: Socket): void {
    sockets.add(socket);
    socket.on("close", () => sockets.delete(socket));
    onConnection(socket);
    // An abrupt client disconnect is not worth reporting.
    socket.on("error", () => {});
    if (isSuspended) {
      socket.pause().cork();
    }
  }

  function createNetServer(): NetServer {
    if (!tls) {
      return createServer(serve);
    }
    const { cert, key, ca } = tls;
    // Like tonic in real brokers, assume HTTP/2 even for clients without ALPN, such as Cloudflare Workers.
    const options = { cert, key, ALPNProtocols: ["h2"] };
    return createTlsServer(ca ? { ...options, ca, requestCert: true, rejectUnauthorized: true } : options, serve);
  }

  function listen(listenPort: number): Promise<NetServer> {
    const netServer = createNetServer();
    return new Promise((resolve, reject) => {
      netServer.once("error", reject);
      netServer.listen(listenPort, host, () => {
        netServer.off("error", reject);
        resolve(netServer);
      });
    });
  }

  function startListening(): Promise<NetServer> {
    if (hasListened) {
      return listenWithRetry(() => listen(boundPort));
    }
    return port === 0 ? listenOnFreePort(listen) : listen(port);
  }

  return {
    port: () => boundPort,
    isListening: () => server !== undefined,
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
      for (const callback of onResume.splice(0)) {
        callback();
      }
    },
    whenRunning: (callback) => (isSuspended ? void onResume.push(callback) : callback()),
    async start() {
      shouldListen = true;
      const netServer = await startListening();
      if (!shouldListen) {
        // stop() was called while waiting for the port.
        netServer.close();
        return;
      }
      hasListened = true;
      boundPort = (netServer.address() as AddressInfo).port;
      server = netServer;
    },
    async stop() {
      // Do not wait for the callback of close(): Deno before 2.7 miscounts connections and may never call it.
      server?.close();
      server = undefined;
      shouldListen = false;
      isSuspended = false;
      onResume = [];
      const closed = [...sockets].map((socket) => new Promise((resolve) => socket.once("close", resolve).destroy()));
      await Promise.all(closed);
    },
  };
}
