import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import {
  DATA,
  END_STREAM,
  type Frame,
  frame,
  goaway,
  HEADERS,
  join,
  parse,
  prefaceText,
  RST_STREAM,
  SETTINGS,
  settings,
} from "../../support/http2-frames.ts";

/** A proxy that limits concurrent streams per connection, and closes connections that exceed the limit. */
export interface StreamLimit {
  readonly url: string;
  /** Changes the limit. Resolves when the client has acknowledged it on all connections. */
  allow(count: number): Promise<void>;
  /** Number of open streams on each connection, oldest connection first. */
  open(): number[];
  /** Sends GOAWAY on the newest connection. Its open streams continue. */
  sendGoaway(): void;
  /** Destroys the newest connection. */
  cut(): void;
  close(): void;
}

/** `SETTINGS_MAX_CONCURRENT_STREAMS`. */
const maxConcurrentStreams = 3;

export async function limitStreams(broker: string, allowed: number): Promise<StreamLimit> {
  const { hostname, port } = new URL(broker);
  const connections = new Set<LimitedConnection>();
  let now = allowed;
  const server = createServer((client) => {
    const connection = new LimitedConnection(client, connect(Number(port), hostname), now);
    connections.add(connection);
    client.on("close", () => connections.delete(connection));
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    async allow(count) {
      now = count;
      await Promise.all([...connections].map((connection) => connection.allow(count)));
    },
    open: () => [...connections].map(({ open }) => open.size),
    sendGoaway: () => [...connections].at(-1)?.sendGoaway(),
    cut: () => [...connections].at(-1)?.end(),
    close() {
      server.close();
      for (const connection of connections) {
        connection.end();
      }
    },
  };
}

class LimitedConnection {
  readonly open = new Set<number>();
  readonly #client: Socket;
  /** The limit that the client has acknowledged. */
  #allowed = Number.POSITIVE_INFINITY;
  /** One callback per unacknowledged SETTINGS frame, called on its acknowledgement. */
  readonly #settingsAckCallbacks: (() => void)[] = [];
  #latest = 0;

  constructor(client: Socket, broker: Socket, allowed: number) {
    this.#client = client;
    let hasStarted = false;
    for (const [source, other] of [
      [client, broker],
      [broker, client],
    ] as const) {
      source.on("error", () => {});
      source.on("close", () => other.destroy());
    }
    pass(client, broker, prefaceText.length, (frame) => this.#fromClient(frame));
    pass(broker, client, 0, (frame) => {
      this.#fromBroker(frame);
      if (!hasStarted) {
        hasStarted = true;
        // Deferred, because the broker's own SETTINGS frame must come first.
        queueMicrotask(() => void this.allow(allowed));
      }
    });
  }

  allow(count: number): Promise<void> {
    this.#client.write(settings([maxConcurrentStreams, count]));
    return new Promise((resolve) => {
      this.#settingsAckCallbacks.push(() => {
        this.#allowed = count;
        resolve();
      });
    });
  }

  sendGoaway(): void {
    this.#client.write(goaway(2 ** 31 - 1));
  }

  end(): void {
    this.#client.destroy();
  }

  #fromClient({ type, flags, id }: Frame): void {
    if (type === SETTINGS && flags === 1) {
      this.#settingsAckCallbacks.shift()?.();
    } else if (type === RST_STREAM) {
      this.open.delete(id);
    } else if (type === HEADERS && id > this.#latest) {
      this.#latest = id;
      if (this.open.size >= this.#allowed) {
        this.end();
      }
      this.open.add(id);
    }
  }

  #fromBroker({ type, flags, id }: Frame): void {
    if (type === SETTINGS && flags !== 1) {
      this.#settingsAckCallbacks.push(() => {});
    } else if (type === RST_STREAM || ((type === DATA || type === HEADERS) && flags & END_STREAM)) {
      this.open.delete(id);
    }
  }
}

/** Forwards complete frames, after a preface of `preface` bytes. */
function pass(from: Socket, to: Socket, preface: number, onFrame: (frame: Frame) => void): void {
  let rest: Uint8Array = new Uint8Array(0);
  let before = preface;
  from.on("data", (chunk: Uint8Array) => {
    const bytes = join(rest, chunk);
    if (bytes.length < before) {
      rest = bytes;
      return;
    }
    const parsed = parse(bytes.subarray(before));
    parsed.frames.forEach(onFrame);
    to.write(
      join(
        bytes.subarray(0, before),
        ...parsed.frames.map((parsedFrame) =>
          frame(parsedFrame.type, parsedFrame.flags, parsedFrame.id, parsedFrame.payload),
        ),
      ),
    );
    before = 0;
    rest = parsed.rest;
  });
}
