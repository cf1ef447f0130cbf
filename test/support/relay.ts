import { type AddressInfo, connect, createServer, type Server, type Socket } from "node:net";
import { listenOnFreePort, listenWithRetry } from "../../src/testing/server/ports.ts";

/** A TCP relay that injects network faults in front of an embedded or real broker. */
export interface Relay {
  /** The URL that clients connect to. */
  readonly url: string;
  /** Holds all traffic but keeps connections open, like a suspended process (SIGSTOP) or an unplugged cable. */
  freeze(enabled: boolean): void;
  /** Silently drops the traffic of existing connections, like a NAT or load balancer. New connections work. */
  forget(): void;
  /** Closes existing connections and refuses new ones. */
  refuse(enabled: boolean): Promise<void>;
  /** Closes all connections immediately. */
  cut(): void;
  /** Cuts a connection mid-chunk once `bytes` more bytes have passed in the given direction. */
  cutWithin(direction: Direction, bytes: number): void;
  /** Limits the bandwidth per connection and direction. `undefined` removes the limit. */
  slow(bytesPerSecond: number | undefined): void;
  /** Number of open connections. */
  connections(): number;
  /** Number of connections since the relay started. */
  opened(): number;
  close(): Promise<void>;
}

/** `"request"`: from the client to the broker. */
type Direction = "request" | "response";

interface State {
  frozen: boolean;
  bytesPerSecond: number | undefined;
  /** Number of bytes that may still pass in each direction before a connection is cut. */
  readonly remainingBytes: Map<Direction, number>;
}

export async function startRelay(broker: string): Promise<Relay> {
  const { protocol, hostname, port: brokerPort } = new URL(broker);
  const state: State = { frozen: false, bytesPerSecond: undefined, remainingBytes: new Map() };
  const pipes = new Set<Pipe>();
  let opened = 0;
  let server = await listenOnFreePort(listen);
  const { port } = server.address() as AddressInfo;

  function listen(listenPort: number): Promise<Server> {
    const listening = createServer((client) => {
      opened++;
      const upstream = connect(Number(brokerPort), hostname);
      const both = [new Pipe("request", client, upstream, state), new Pipe("response", upstream, client, state)];
      for (const pipe of both) {
        pipes.add(pipe);
        pipe.onEnd = () => {
          for (const pipe of both) {
            pipes.delete(pipe);
            pipe.end();
          }
        };
      }
    });
    return new Promise((resolve, reject) => {
      listening.once("error", reject);
      listening.listen(listenPort, "127.0.0.1", () => resolve(listening));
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
    freeze(enabled) {
      state.frozen = enabled;
      for (const pipe of pipes) {
        pipe.flush();
      }
    },
    forget() {
      for (const pipe of pipes) {
        pipe.forget();
      }
    },
    async refuse(enabled) {
      if (enabled) {
        await stop();
      } else {
        server = await listenWithRetry(() => listen(port));
      }
    },
    cut,
    cutWithin: (direction, bytes) => void state.remainingBytes.set(direction, bytes),
    slow(bytesPerSecond) {
      state.bytesPerSecond = bytesPerSecond;
    },
    connections: () => pipes.size / 2,
    opened: () => opened,
    close: stop,
  };
}

/** One direction of a connection. Forwards chunks manually, because `pipe()` cannot stop in the middle of a chunk. */
class Pipe {
  onEnd = (): void => {};
  readonly #direction: Direction;
  readonly #from: Socket;
  readonly #to: Socket;
  readonly #state: State;
  readonly #waiting: Buffer[] = [];
  #busy: ReturnType<typeof setTimeout> | undefined = undefined;
  /** Whether the source has closed. The close is propagated after all buffered data. */
  #isEnded = false;
  #ended = false;
  #isBlackholed = false;

  constructor(direction: Direction, from: Socket, to: Socket, state: State) {
    this.#direction = direction;
    this.#from = from;
    this.#to = to;
    this.#state = state;
    from.setNoDelay(true);
    from.on("error", () => {});
    // HTTP/2 does not use half-closed TCP connections.
    for (const event of ["end", "close"]) {
      from.on(event, () => {
        this.#isEnded = true;
        this.flush();
      });
    }
    to.on("drain", () => this.flush());
    from.on("data", (chunk: Buffer) => {
      this.#waiting.push(chunk);
      this.flush();
    });
  }

  forget(): void {
    this.#isBlackholed = true;
  }

  flush(): void {
    if (this.#isBlackholed) {
      this.#waiting.length = 0;
    }
    while (!this.#ended && !this.#state.frozen && !this.#busy && !this.#to.writableNeedDrain) {
      const chunk = this.#waiting.shift();
      if (!chunk) {
        break;
      }
      this.#forward(chunk);
    }
    if (this.#isEnded && !this.#state.frozen && this.#waiting.length === 0) {
      this.onEnd();
    } else if (!this.#ended) {
      // Stop reading while data is held, so that the sender sees backpressure.
      const held = this.#waiting.length > 0 || this.#state.frozen;
      held ? this.#from.pause() : this.#from.resume();
    }
  }

  #forward(chunk: Buffer): void {
    const { remainingBytes, bytesPerSecond } = this.#state;
    const allowed = remainingBytes.get(this.#direction);
    if (allowed !== undefined && chunk.length > allowed) {
      remainingBytes.delete(this.#direction);
      this.#to.write(chunk.subarray(0, allowed), () => this.onEnd());
      this.#waiting.length = 0;
      this.#busy = setTimeout(() => this.onEnd(), 1_000);
      return;
    }
    if (allowed !== undefined) {
      remainingBytes.set(this.#direction, allowed - chunk.length);
    }
    this.#to.write(chunk);
    if (bytesPerSecond !== undefined) {
      this.#busy = setTimeout(
        () => {
          this.#busy = undefined;
          this.flush();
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
