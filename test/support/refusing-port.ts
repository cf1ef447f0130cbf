import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { reservedPort } from "./reserved-port.ts";

/**
 * Returns a local port that refuses connections. Binding it as the client end of a loopback connection shows that
 * nothing listens on it. It is outside the ephemeral range, where an outgoing connection could get the same port and
 * connect to itself.
 */
export async function refusingPort(): Promise<number> {
  const server = createServer((socket) => void socket.on("error", () => {}).unref());
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const { port } = server.address() as AddressInfo;
  for (let tries = 1; ; tries++) {
    const localPort = await reservedPort();
    try {
      const socket = await connected(port, localPort);
      // Both stay open until the process exits.
      server.unref();
      socket.unref();
      return localPort;
    } catch (error) {
      if (tries === 20) {
        throw error;
      }
    }
  }
}

function connected(port: number, localPort: number): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const socket = connect({ port, localPort, host: "127.0.0.1" });
    socket.once("connect", () => resolve(socket)).once("error", reject);
  });
}
