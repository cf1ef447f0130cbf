import { type AddressInfo, connect, createServer, type Socket } from "node:net";

/** `"request"`: from the client to the broker. */
type Direction = "request" | "response";

/** A TCP link with latency and unlimited bandwidth. */
export interface Link {
  readonly url: string;
  /** Holds the traffic in one direction until the returned function is called. */
  hold(direction: Direction): () => void;
  /** Silently drops existing connections. Unlike with a relay, neither end learns that the other has closed. */
  forget(): void;
  /** Number of bytes that the broker has sent. */
  responseBytes(): number;
  close(): void;
}

export async function startLink(broker: string, oneWayMs: number): Promise<Link> {
  const { hostname, port } = new URL(broker);
  const sockets: Socket[] = [];
  const released = { request: Promise.resolve(), response: Promise.resolve() };
  let forgotten = new Set<Socket>();
  let responseBytes = 0;

  function forward(direction: Direction, from: Socket, to: Socket): void {
    let previous: Promise<unknown> = Promise.resolve();
    const enqueue = (deliver: () => void) => {
      const delay = oneWayMs > 0 && new Promise((resolve) => setTimeout(resolve, oneWayMs));
      previous = Promise.all([previous, delay, released[direction]]).then(() => forgotten.has(from) || deliver());
    };
    sockets.push(from);
    from.setNoDelay(true);
    from.on("error", () => {});
    from.on("data", (chunk: Buffer) => enqueue(() => to.writable && to.write(chunk)));
    from.on("close", () => enqueue(() => to.destroy()));
  }

  const server = createServer((client) => {
    const upstream = connect(Number(port), hostname);
    forward("request", client, upstream);
    forward("response", upstream, client);
    upstream.on("data", (chunk: Buffer) => {
      responseBytes += chunk.length;
    });
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    hold(direction) {
      let release = () => {};
      released[direction] = new Promise((resolve) => {
        release = resolve;
      });
      return release;
    },
    forget() {
      forgotten = new Set(sockets);
    },
    responseBytes: () => responseBytes,
    close() {
      server.close();
      for (const socket of sockets) {
        socket.destroy();
      }
    },
  };
}
