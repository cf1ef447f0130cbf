import { Buffer } from "node:buffer";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";

/** A received CONNECT request. */
export interface ConnectRequest {
  target: string;
  authorization: string | undefined;
}

export interface ConnectProxy {
  port: number;
  requests: ConnectRequest[];
  /** Number of open client connections. */
  open(): number;
  close(): void;
}

/** The local port to tunnel to, or a function that handles the client socket instead. */
export type ProxyRoute = number | ((client: Socket) => void);

/** Starts a CONNECT-only HTTP proxy. It sends the target's first bytes in the same write as its own response. */
export async function connectProxy(route: (request: ConnectRequest) => ProxyRoute): Promise<ConnectProxy> {
  const requests: ConnectRequest[] = [];
  const sockets = new Set<Socket>();
  const track = (socket: Socket) => {
    sockets.add(socket);
    socket.on("error", () => {});
    socket.on("close", () => sockets.delete(socket));
  };
  let open = 0;
  const server = createServer((client) => {
    track(client);
    open++;
    client.on("close", () => open--);
    let head = "";
    client.on("data", function read(chunk: Buffer) {
      head += chunk.toString("latin1");
      if (!head.endsWith("\r\n\r\n")) {
        return;
      }
      client.off("data", read);
      const target = /^CONNECT (\S+) HTTP\/1\.1\r\n/.exec(head)?.[1] ?? `no CONNECT: ${head}`;
      const request = { target, authorization: /^proxy-authorization: (.*)\r$/im.exec(head)?.[1] };
      requests.push(request);
      const to = route(request);
      if (typeof to === "function") {
        client.resume();
        to(client);
      } else {
        tunnel(client, to);
      }
    });
  });

  function tunnel(client: Socket, port: number): void {
    const broker = connect({ host: "127.0.0.1", port });
    track(broker);
    const response = Buffer.from("HTTP/1.1 200 Connection established\r\nVia: a test\r\n\r\n");
    let hasStarted = false;
    const begin = (first: Buffer = Buffer.alloc(0)) => {
      if (!hasStarted) {
        hasStarted = true;
        client.write(Buffer.concat([response, first]));
        client.on("data", (chunk) => broker.write(chunk));
        client.resume();
      }
    };
    // A plaintext HTTP/2 server sends first; a TLS server waits for the client.
    const waited = setTimeout(begin, 50);
    broker.on("data", (chunk: Buffer) => (hasStarted ? client.write(chunk) : begin(chunk)));
    broker.on("close", () => {
      clearTimeout(waited);
      client.destroy();
    });
    client.on("close", () => broker.destroy());
  }

  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  return {
    port: (server.address() as AddressInfo).port,
    requests,
    open: () => open,
    close() {
      server.close();
      for (const socket of sockets) {
        socket.destroy();
      }
    },
  };
}
