import { createHash } from "node:crypto";
import { EventEmitter } from "node:events";
import { isIP, type OnReadOpts } from "node:net";
import type { Clock } from "./clock.ts";
import { Connection, type Segment } from "./connection.ts";
import type { EventLoop } from "./event-loop.ts";
import type { Link } from "./link.ts";
import { Socket } from "./socket.ts";

export interface NetModule {
  isIP: typeof isIP;
  connect(target: { host: string; port: number; onread?: OnReadOpts }): Socket;
  createServer(onConnection: (socket: Socket) => void): object;
}

/** An in-memory network. Servers are identified by their port alone. */
export class Network {
  /** Not `zlib.crc32`, whose optimized calls can abort Node 26 with "Lazy deopt after a fast API call". */
  readonly #hash = createHash("sha1");
  readonly #clock: Clock;
  readonly #servers = new Map<number, Server>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** A checksum of every segment that was delivered, and of the time of its delivery. */
  get trace(): number {
    return this.#hash.copy().digest().readUInt32BE();
  }

  /** Returns the `node:net` module of a process. */
  moduleFor(loop: EventLoop, link: Link): NetModule {
    return {
      isIP,
      connect: (target) => {
        const connection = this.#open(link, target.port);
        return new Socket({ loop, incoming: connection.down, outgoing: connection.up, target }).once("close", () => {
          // The link must keep a connection whose last segments it is holding up.
          if (!link.isHung(target.port)) {
            link.connections.delete(connection);
          }
        });
      },
      createServer: (onConnection) => new Server(loop, this.#servers, onConnection),
    };
  }

  #open(link: Link, port: number): Connection {
    const connection = new Connection(this.#clock, link, port, (segment) => this.#record(segment));
    connection.up.receiver = {
      receive: (segment) => {
        const server = segment === "syn" ? this.#servers.get(port) : undefined;
        if (server) {
          server.accept(connection);
        } else {
          connection.down.reset();
        }
        return true;
      },
    };
    connection.up.send("syn");
    return connection;
  }

  #record(segment: Segment): void {
    this.#hash.update(Float64Array.of(this.#clock.now)).update(segment);
  }
}

/** The part of Node's `net.Server` that the embedded broker uses. */
class Server extends EventEmitter {
  readonly #loop: EventLoop;
  readonly #servers: Map<number, Server>;
  readonly #onConnection: (socket: Socket) => void;
  #port = 0;

  constructor(loop: EventLoop, servers: Map<number, Server>, onConnection: (socket: Socket) => void) {
    super();
    this.#loop = loop;
    this.#servers = servers;
    this.#onConnection = onConnection;
  }

  listen(port: number, host: string, onListening: () => void): void {
    if (this.#servers.has(port)) {
      const error = Object.assign(new Error(`listen EADDRINUSE ${host}:${port}`), { code: "EADDRINUSE" });
      queueMicrotask(() => this.emit("error", error));
    } else {
      this.#port = port;
      this.#servers.set(port, this);
      queueMicrotask(onListening);
    }
  }

  accept({ up, down }: Connection): void {
    down.send("syn-ack");
    const socket = new Socket({ loop: this.#loop, incoming: up, outgoing: down });
    this.#loop.dispatch("io", () => this.#onConnection(socket));
  }

  address(): { port: number } {
    return { port: this.#port };
  }

  unref(): this {
    return this;
  }

  close(onClosed = () => {}): void {
    this.#servers.delete(this.#port);
    queueMicrotask(onClosed);
  }
}
