import type { Clock } from "./clock.ts";
import type { Link, Wire } from "./link.ts";

export type Segment = Uint8Array | "syn" | "syn-ack" | "fin" | "rst";

/** The receiving end of a pipe. */
export interface Receiver {
  /** Returns `false` if the segment cannot be accepted yet. The receiver then calls `flush` once it can. */
  receive(segment: Segment): boolean;
}

/** The size of the pieces in which data crosses a link of limited bandwidth. */
const segmentBytes = 4_096;
const sendBufferBytes = 128 * 1_024;
const minWindowBytes = 64 * 1_024;
const maxWindowBytes = 4 * 1_024 * 1_024;

/** A TCP connection between a process and a server. */
export class Connection {
  readonly clock: Clock;
  readonly link: Link;
  readonly port: number;
  readonly up: Pipe;
  readonly down: Pipe;
  isDropped = false;

  constructor(clock: Clock, link: Link, port: number, trace: (segment: Segment) => void) {
    this.clock = clock;
    this.link = link;
    this.port = port;
    this.up = new Pipe(this, link.up, trace);
    this.down = new Pipe(this, link.down, trace);
    link.connections.add(this);
  }

  flush(): void {
    this.up.flush();
    this.down.flush();
  }

  reset(): void {
    this.up.reset();
    this.down.reset();
  }
}

/** One direction of a connection: the sender's buffer, the segments in transit, and the receiver's buffer. */
export class Pipe {
  receiver: Receiver | undefined;
  readonly #connection: Connection;
  readonly #wire: Wire;
  readonly #trace: (segment: Segment) => void;
  #unsent: Segment[] = [];
  #unsentBytes = 0;
  #arrived: Segment[] = [];
  /** Bytes that are in transit or unread. The window limits them. */
  #unreadBytes = 0;
  #lastArrivalAt = 0;
  #isReset = false;
  #onWritable: (() => void) | undefined;

  constructor(connection: Connection, wire: Wire, trace: (segment: Segment) => void) {
    this.#connection = connection;
    this.#wire = wire;
    this.#trace = trace;
  }

  /** Queues a segment. Calls `onWritable` when the send buffer has capacity, which may be immediately. */
  send(segment: Segment, onWritable?: () => void): void {
    if (!this.#isReset) {
      this.#unsent.push(segment);
      this.#unsentBytes += sizeOf(segment);
    }
    this.#onWritable = onWritable;
    this.#transmit();
  }

  /** Discards everything that is unread, and sends a reset instead. */
  reset(): void {
    if (!this.#isReset) {
      this.#isReset = true;
      this.#unsent = [];
      this.#unsentBytes = 0;
      this.#connection.clock.after(this.#wire.latencyMs, () => {
        this.#arrived = ["rst"];
        this.flush();
      });
    }
  }

  /** Passes the segments that have arrived to the receiver, for as long as it accepts them. */
  flush(): void {
    const { link, port, isDropped } = this.#connection;
    if (isDropped || link.isHung(port)) {
      return;
    }
    for (let segment = this.#arrived.shift(); segment; segment = this.#arrived.shift()) {
      if (!this.receiver?.receive(segment)) {
        this.#arrived.unshift(segment);
        break;
      }
      this.#trace(segment);
      this.#unreadBytes -= sizeOf(segment);
    }
    this.#transmit();
  }

  #transmit(): void {
    const { bytesPerMs, latencyMs } = this.#wire;
    const windowBytes = Math.min(maxWindowBytes, minWindowBytes + 2 * latencyMs * bytesPerMs);
    while (this.#unsent.length > 0 && this.#unreadBytes < windowBytes) {
      const segment = this.#take(Number.isFinite(bytesPerMs) ? Math.max(segmentBytes, bytesPerMs) : windowBytes);
      this.#unsentBytes -= sizeOf(segment);
      this.#unreadBytes += sizeOf(segment);
      // A drop in latency must not reorder the segments.
      this.#lastArrivalAt = Math.max(this.#lastArrivalAt, this.#wire.transmit(sizeOf(segment)));
      this.#connection.clock.at(this.#lastArrivalAt, () => {
        this.#arrived.push(segment);
        this.flush();
      });
    }
    const onWritable = this.#onWritable;
    if (onWritable && this.#unsentBytes <= sendBufferBytes) {
      this.#onWritable = undefined;
      onWritable();
    }
  }

  #take(maxBytes: number): Segment {
    const first = this.#unsent.shift() as Segment;
    if (typeof first === "string" || first.length <= maxBytes) {
      return first;
    }
    this.#unsent.unshift(first.subarray(maxBytes));
    return first.subarray(0, maxBytes);
  }
}

function sizeOf(segment: Segment): number {
  return typeof segment === "string" ? 0 : segment.length;
}
