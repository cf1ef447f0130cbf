import { type AddressInfo, connect, createServer, type Server, type Socket } from "node:net";
import { listenAgain, listenAnywhere } from "../../src/testing/ports.ts";

/** A TCP relay that injects network faults in front of an embedded or real broker. */
export interface Relay {
  /** The URL that clients connect to. */
  readonly url: string;
  /** Holds all traffic but keeps connections open, like a suspended process (SIGSTOP) or an unplugged cable. */
  freeze(on: boolean): void;
  /** Silently drops the traffic of existing connections, like a NAT or load balancer. New connections work. */
  forget(): void;
  /** Closes existing connections and refuses new ones. */
  refuse(on: boolean): Promise<void>;
  /** Closes all connections immediately. */
  cut(): void;
  /** Cuts a connection mid-chunk once `bytes` more bytes have passed in the given direction. */
  cutWithin(way: Way, bytes: number): void;
  /** Limits the bandwidth per connection and direction. `undefined` removes the limit. */
  slow(bytesPerSecond: number | undefined): void;
  /** Number of open connections. */
  connections(): number;
  close(): Promise<void>;
}

/** `"request"`: from the client to the broker. */
type Way = "request" | "response";

interface State {
  frozen: boolean;
  bytesPerSecond: number | undefined;
  /** Number of bytes that may still pass in each direction before a connection is cut. */
  readonly left: Map<Way, number>;
}

export async function startRelay(broker: string): Promise<Relay> {
  const { protocol, hostname, port: brokerPort } = new URL(broker);
  const state: State = { frozen: false, bytesPerSecond: undefined, left: new Map() };
  const pipes = new Set<Pipe>();
  let server = await listenAnywhere(listen);
  const { port } = server.address() as AddressInfo;

  function listen(on: number): Promise<Server> {
    const listening = createServer((client) => {
      const upstream = connect(Number(brokerPort), hostname);
      const both = [new Pipe("request", client, upstream, state), new Pipe("response", upstream, client, state)];
      for (const pipe of both) {
        pipes.add(pipe);
        pipe.onEnd = () => {
          for (const one of both) {
            pipes.delete(one);
            one.end();
          }
        };
      }
    });
    return new Promise((resolve, reject) => {
      listening.once("error", reject);
      listening.listen(on, "127.0.0.1", () => resolve(listening));
    });
  }

  function cut(): void {
    for (const pipe of [...pipes]) {
      pipe.onEnd();
    }
  }

  function stop(): Promise<void> {
    const stopped = new Promise<void>((resolve) => server.close(() => resolve()));
    cut();
    return stopped;
  }

  return {
    url: `${protocol}//127.0.0.1:${port}`,
    freeze(on) {
      state.frozen = on;
      for (const pipe of pipes) {
        pipe.go();
      }
    },
    forget() {
      for (const pipe of pipes) {
        pipe.forget();
      }
    },
    async refuse(on) {
      if (on) {
        await stop();
      } else {
        server = await listenAgain(() => listen(port));
      }
    },
    cut,
    cutWithin: (way, bytes) => void state.left.set(way, bytes),
    slow(bytesPerSecond) {
      state.bytesPerSecond = bytesPerSecond;
    },
    connections: () => pipes.size / 2,
    close: stop,
  };
}

/** One direction of a connection. Forwards chunks manually, because `pipe()` cannot stop in the middle of a chunk. */
class Pipe {
  onEnd = (): void => {};
  readonly #way: Way;
  readonly #from: Socket;
  readonly #to: Socket;
  readonly #state: State;
  readonly #waiting: Buffer[] = [];
  #busy: ReturnType<typeof setTimeout> | undefined = undefined;
  /** Whether the source has closed. The close is propagated after all buffered data. */
  #over = false;
  #ended = false;
  #forgotten = false;

  constructor(way: Way, from: Socket, to: Socket, state: State) {
    this.#way = way;
    this.#from = from;
    this.#to = to;
    this.#state = state;
    from.setNoDelay(true);
    from.on("error", () => {});
    // HTTP/2 does not use half-closed TCP connections.
    for (const event of ["end", "close"]) {
      from.on(event, () => {
        this.#over = true;
        this.go();
      });
    }
    to.on("drain", () => this.go());
    from.on("data", (chunk: Buffer) => {
      this.#waiting.push(chunk);
      this.go();
    });
  }

  forget(): void {
    this.#forgotten = true;
  }

  go(): void {
    if (this.#forgotten) {
      this.#waiting.length = 0;
    }
    while (!this.#ended && !this.#state.frozen && !this.#busy && !this.#to.writableNeedDrain) {
      const chunk = this.#waiting.shift();
      if (!chunk) {
        break;
      }
      this.#pass(chunk);
    }
    if (this.#over && !this.#state.frozen && this.#waiting.length === 0) {
      this.onEnd();
    } else if (!this.#ended) {
      // Stop reading while data is held, so that the sender sees backpressure.
      const held = this.#waiting.length > 0 || this.#state.frozen;
      held ? this.#from.pause() : this.#from.resume();
    }
  }

  #pass(chunk: Buffer): void {
    const { left, bytesPerSecond } = this.#state;
    const allowed = left.get(this.#way);
    if (allowed !== undefined && chunk.length > allowed) {
      left.delete(this.#way);
      this.#to.write(chunk.subarray(0, allowed), () => this.onEnd());
      this.#waiting.length = 0;
      this.#busy = setTimeout(() => this.onEnd(), 1_000);
      return;
    }
    if (allowed !== undefined) {
      left.set(this.#way, allowed - chunk.length);
    }
    this.#to.write(chunk);
    if (bytesPerSecond !== undefined) {
      this.#busy = setTimeout(
        () => {
          this.#busy = undefined;
          this.go();
        },
        (chunk.length / bytesPerSecond) * 1_000,
      );
    }
  }

  end(): void {
    this.#ended = true;
    clearTimeout(this.#busy);
    this.#from.destroy();
  }
}
