import type { OnReadOpts } from "node:net";
import { Duplex } from "node:stream";
import type { Pipe, Receiver, Segment } from "./connection.ts";
import type { EventLoop, Handle } from "./event-loop.ts";

export interface SocketOptions {
  loop: EventLoop;
  incoming: Pipe;
  outgoing: Pipe;
  /** Set for the connecting side. */
  target?: { host: string; port: number; onread?: OnReadOpts };
}

/** The part of Node's `net.Socket` that the client and the embedded broker use. */
export class Socket extends Duplex implements Handle, Receiver {
  connecting: boolean;
  readonly #options: SocketOptions;
  #hasRef = true;
  #isClosed = false;
  #hasSentFin = false;
  #wantsData: boolean;
  #isWaitingForResume = false;
  #onConnect: (() => void) | undefined;

  constructor(options: SocketOptions) {
    super({ allowHalfOpen: false });
    this.#options = options;
    this.connecting = options.target !== undefined;
    this.#wantsData = options.target?.onread !== undefined;
    options.incoming.receiver = this;
    options.loop.handles.add(this);
  }

  setNoDelay(): this {
    return this;
  }

  ref(): this {
    this.#hasRef = true;
    return this;
  }

  unref(): this {
    this.#hasRef = false;
    return this;
  }

  hasRef(): boolean {
    return this.#hasRef;
  }

  abandon(): void {
    this.#isClosed = true;
    this.#options.loop.handles.delete(this);
    this.#sendFin();
    this.#flushSoon();
  }

  receive(segment: Segment): boolean {
    const { loop, outgoing } = this.#options;
    if (this.#isClosed) {
      if (typeof segment !== "string") {
        outgoing.reset();
      }
      return true;
    }
    if (loop.state === "paused") {
      this.#flushOnResume();
      return false;
    }
    if (typeof segment === "string") {
      this.#receiveControl(segment);
    } else if (!this.#receiveData(segment)) {
      return false;
    }
    loop.afterCallback?.();
    return true;
  }

  override _read(): void {
    if (!this.#wantsData) {
      this.#wantsData = true;
      this.#flushSoon();
    }
  }

  override _write(chunk: Uint8Array, _: unknown, done: () => void): void {
    const { loop, outgoing } = this.#options;
    if (this.connecting) {
      this.#onConnect = () => this._write(chunk, _, done);
    } else if (!this.#isClosed) {
      // Copy, because the writer may reuse its buffer.
      outgoing.send(new Uint8Array(chunk), () => loop.dispatch("io", done));
    }
  }

  override _final(done: () => void): void {
    this.#sendFin();
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    const { loop } = this.#options;
    this.abandon();
    // Node emits "close" in a later turn of the event loop.
    loop.clock.after(0, () => loop.dispatch("io", () => done(error)));
  }

  #receiveControl(segment: Exclude<Segment, Uint8Array>): void {
    if (segment === "syn-ack") {
      this.connecting = false;
      this.emit("connect");
      this.#onConnect?.();
    } else if (segment === "fin") {
      this.push(null);
    } else {
      const { host, port } = this.#options.target ?? {};
      const code = this.connecting ? "ECONNREFUSED" : "ECONNRESET";
      const message = this.connecting ? `connect ${code} ${host}:${port}` : `read ${code}`;
      this.destroy(Object.assign(new Error(message), { code }));
    }
  }

  #receiveData(bytes: Uint8Array): boolean {
    const onread = this.#options.target?.onread;
    if (onread) {
      const buffer = onread.buffer as Uint8Array;
      for (let at = 0; at < bytes.length && !this.#isClosed; at += buffer.length) {
        const part = bytes.subarray(at, at + buffer.length);
        buffer.set(part);
        onread.callback(part.length, buffer);
      }
      return true;
    }
    if (!this.#wantsData) {
      return false;
    }
    this.#wantsData = this.push(bytes);
    return true;
  }

  #sendFin(): void {
    if (!this.#hasSentFin) {
      this.#hasSentFin = true;
      this.#options.outgoing.send("fin");
    }
  }

  #flushSoon(): void {
    const { loop, incoming } = this.#options;
    loop.clock.after(0, () => incoming.flush());
  }

  #flushOnResume(): void {
    if (!this.#isWaitingForResume) {
      this.#isWaitingForResume = true;
      this.#options.loop.dispatch("io", () => {
        this.#isWaitingForResume = false;
        this.#options.incoming.flush();
      });
    }
  }
}
