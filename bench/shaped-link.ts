import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Server, type Socket } from "node:net";
import { createQueue } from "../src/lib/queue.ts";

export interface LinkProfile {
  /** Bandwidth of each direction, in Mbit/s. */
  mbit: number;
  rttMs: number;
  /**
   * Replaces the brokers' addresses in their responses with those of the relays, for a client that cannot map them. The
   * brokers' ports must have five digits, as the relays' do, because a response cannot change its length.
   */
  advertisesRelays?: boolean;
}

/** TCP relays in front of brokers. Their connections share one link. */
export interface ShapedLink extends Disposable {
  /** Returns the URL of the relay for a broker URL. */
  urlOf(broker: string): string;
}

/** The size of the pieces in which data crosses a slow link. */
const segmentBytes = 1_460;
/** The relay stops reading while its queue is longer than this many milliseconds, like a router with a full buffer. */
const bufferMs = 250;

export async function startShapedLink(brokers: readonly string[], profile: LinkProfile): Promise<ShapedLink> {
  const [up, down] = [createDirection(profile), createDirection(profile)];
  const sockets = new Set<Socket>();
  const servers = new Map<string, Server>();
  for (const { port, hostname } of brokers.map((url) => new URL(url))) {
    const server = createServer((client) => {
      const broker = connect(Number(port), hostname);
      for (const socket of [client, broker]) {
        sockets.add(socket);
        socket.setNoDelay(true).on("error", () => {});
      }
      if (profile.advertisesRelays) {
        broker.on("data", advertiseRelays);
      }
      up(client, broker);
      down(broker, client);
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    servers.set(`${hostname}:${port}`, server);
  }

  function relayOf(host: string): string {
    const server = servers.get(host);
    if (!server) {
      throw new Error(`no relay for ${host}; list all brokers in DANUBE_TEST_URL, as they advertise themselves`);
    }
    return `127.0.0.1:${(server.address() as AddressInfo).port}`;
  }

  function advertiseRelays(chunk: Buffer): void {
    for (const host of servers.keys()) {
      const relay = relayOf(host);
      for (let at = chunk.indexOf(host); at >= 0; at = chunk.indexOf(host, at + 1)) {
        if (relay.length !== host.length) {
          throw new Error(`cannot replace ${host} with ${relay}; run the brokers on 127.0.0.1, with five-digit ports`);
        }
        chunk.write(relay, at);
      }
    }
  }

  return {
    urlOf: (broker) => `http://${relayOf(new URL(broker).host)}`,
    [Symbol.dispose]() {
      for (const server of servers.values()) {
        server.close();
      }
      for (const socket of sockets) {
        socket.destroy();
      }
    },
  };
}

/** Creates one direction of a link. Returns a function that forwards a socket's data over it. */
function createDirection({ mbit, rttMs }: LinkProfile): (from: Socket, to: Socket) => void {
  const bytesPerMs = mbit * 125;
  const pieceBytes = Math.max(segmentBytes, Math.floor(bytesPerMs));
  const inTransit = createQueue<{ arrivesAt: number; arrive(): void }>();
  let freeAt = 0;
  let isDelivering = false;

  function transmit(bytes: number, arrive: () => void): void {
    freeAt = Math.max(freeAt, performance.now()) + bytes / bytesPerMs;
    inTransit.push({ arrivesAt: freeAt + rttMs / 2, arrive });
    if (!isDelivering) {
      void deliver();
    }
  }

  async function deliver(): Promise<void> {
    isDelivering = true;
    for (let piece = inTransit.shift(); piece; piece = inTransit.shift()) {
      const waitMs = piece.arrivesAt - performance.now();
      if (waitMs > 0) {
        await new Promise((resolve) => setTimeout(resolve, waitMs));
      }
      piece.arrive();
    }
    isDelivering = false;
  }

  return (from, to) => {
    from.on("data", (chunk: Buffer) => {
      for (let offset = 0; offset < chunk.length; offset += pieceBytes) {
        const piece = chunk.subarray(offset, offset + pieceBytes);
        transmit(piece.length, () => to.write(piece));
      }
      const excessMs = freeAt - performance.now() - bufferMs;
      if (excessMs > 0) {
        from.pause();
        setTimeout(() => from.resume(), excessMs);
      }
    });
    from.on("close", () => transmit(0, () => to.end()));
  };
}
