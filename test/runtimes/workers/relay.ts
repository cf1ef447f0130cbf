import { type AddressInfo, connect, createServer, type Socket } from "node:net";

/** A TCP relay that counts connections. */
export interface Relay {
  url: string;
  /** Number of connections since the relay started. */
  opened(): number;
  /** Number of open connections. */
  open(): number;
  close(): void;
}

export async function relay(to: string): Promise<Relay> {
  const { hostname, port } = new URL(to);
  const sockets = new Set<Socket>();
  let opened = 0;
  const server = createServer((socket) => {
    opened++;
    sockets.add(socket);
    const other = connect(Number(port), hostname);
    for (const [source, peer] of [
      [socket, other],
      [other, socket],
    ] as const) {
      source.on("error", () => {});
      source.on("close", () => peer.destroy());
      source.pipe(peer);
    }
    socket.on("close", () => sockets.delete(socket));
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    opened: () => opened,
    open: () => sockets.size,
    close() {
      server.close();
      for (const socket of sockets) {
        socket.destroy();
      }
    },
  };
}
