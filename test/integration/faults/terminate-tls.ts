import { once } from "node:events";
import { type AddressInfo, connect } from "node:net";
import { createServer, type TLSSocket } from "node:tls";
import { pem } from "../../support/pem.ts";

/** Terminates TLS with a certificate from `test/support/certs`, and forwards the plaintext to `port()`. */
export async function terminateTls(
  port: () => number,
  certificate: string,
  protocols: string[],
): Promise<{ port: number; close(): void }> {
  const sockets = new Set<TLSSocket>();
  const identity = { cert: pem(`${certificate}.pem`), key: pem(`${certificate}.key`) };
  const server = createServer({ ...identity, ALPNProtocols: protocols, noDelay: true }, (socket) => {
    const inner = connect({ host: "127.0.0.1", port: port(), noDelay: true });
    sockets.add(socket);
    for (const [source, other] of [
      [socket, inner],
      [inner, socket],
    ] as const) {
      source.on("error", () => source.destroy());
      source.on("close", () => other.destroy());
      source.pipe(other);
    }
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    port: (server.address() as AddressInfo).port,
    close() {
      server.close();
      for (const socket of sockets) {
        socket.destroy();
      }
    },
  };
}
