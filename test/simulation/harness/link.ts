import type { Clock } from "./clock.ts";
import type { Connection } from "./connection.ts";

export interface LinkShape {
  /** Round-trip time. Default: 0.2 ms. */
  rttMs?: number;
  /** Bandwidth towards the brokers, in Mbit/s. Default: unlimited. */
  upMbit?: number;
  /** Bandwidth from the brokers, in Mbit/s. Default: unlimited. */
  downMbit?: number;
}

/** One direction of a link. All connections of the link share its bandwidth. */
export class Wire {
  latencyMs = 0.1;
  bytesPerMs: number = Number.POSITIVE_INFINITY;
  readonly #clock: Clock;
  #freeAt = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns the time at which `bytes` arrive if they are sent now. */
  transmit(bytes: number): number {
    this.#freeAt = Math.max(this.#freeAt, this.#clock.now) + bytes / this.bytesPerMs;
    return this.#freeAt + this.latencyMs;
  }
}

/** The network between one process and the servers. Methods that accept a `url` can affect only that server. */
export class Link {
  readonly up: Wire;
  readonly down: Wire;
  /** The connections that the process has open. */
  readonly connections: Set<Connection> = new Set();
  readonly #hangs = new Set<{ url: string | undefined }>();

  constructor(clock: Clock) {
    this.up = new Wire(clock);
    this.down = new Wire(clock);
  }

  shape({ rttMs = 0.2, upMbit = Number.POSITIVE_INFINITY, downMbit = Number.POSITIVE_INFINITY }: LinkShape): void {
    this.up.latencyMs = this.down.latencyMs = rttMs / 2;
    this.up.bytesPerMs = upMbit * 125;
    this.down.bytesPerMs = downMbit * 125;
  }

  /**
   * Stops all traffic without an error, like an unplugged cable. Returns a function that ends the outage, after which
   * TCP delivers what was sent in the meantime.
   */
  hang(url?: string): () => void {
    const hang = { url };
    this.#hangs.add(hang);
    return () => {
      this.#hangs.delete(hang);
      for (const connection of [...this.connections]) {
        connection.flush();
      }
    };
  }

  /** Resets the open connections. Both ends get `ECONNRESET`. */
  reset(url?: string): void {
    for (const connection of this.#connectionsTo(url)) {
      connection.reset();
    }
  }

  /** Silently discards all further traffic of the open connections, like a NAT that has forgotten them. */
  drop(url?: string): void {
    for (const connection of this.#connectionsTo(url)) {
      connection.isDropped = true;
    }
  }

  /** Whether traffic to `port` is held up. Without a port, whether the whole link is. */
  isHung(port?: number): boolean {
    return this.#hangs.size > 0 && [...this.#hangs].some(({ url }) => matches(url, port));
  }

  #connectionsTo(url: string | undefined): Connection[] {
    return [...this.connections].filter(({ port }) => matches(url, port));
  }
}

function matches(url: string | undefined, port: number | undefined): boolean {
  return url === undefined || Number(new URL(url).port) === port;
}
