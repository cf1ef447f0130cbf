import type { OnReadOpts, Socket } from "node:net";
import { createBufferPool } from "../../lib/buffer-pool.ts";
import type { CallFailure } from "../call-failure.ts";
import type { Dial } from "./byte-stream.ts";
import { dialFailure, lostConnection } from "./failure.ts";
import { http1Failure } from "./http1-response.ts";
import { deferFullReads } from "./legacy-bun.ts";
import { openSocket } from "./node-socket.ts";

const readBytes = 65_536;
/** Maximum size of a chunk that is copied into a shared slab, in bytes. */
const smallBytes = 1_024;
/** Pool for small chunks. Buffers are never returned to the pool, because readers may retain them. */
const pool = createBufferPool(8_192, 0);

/** Opens a connection with node:net and node:tls. Used in Node, Deno and Bun. */
export const dialNode: Dial = (url, options = {}, givenListener) => {
  const listener = deferFullReads(url, givenListener);
  const abandoned = new AbortController();
  /** Bytes written before the socket exists. */
  let early: Uint8Array[] = [];
  let socket: Socket | undefined;
  const held: Socket[] = [];
  let hold = true;
  let open = false;
  let spoke = false;
  let ending = false;
  let failure: CallFailure | undefined;
  let destroyed = false;

  // Read into one reusable buffer and copy from it. Allocating a buffer and emitting an event for each read would add
  // significantly to the cost of handling a response.
  const onread: OnReadOpts = {
    buffer: new Uint8Array(readBytes),
    callback(length, buffer) {
      if (!spoke && isHttp1(buffer.subarray(0, length))) {
        return true;
      }
      // Buffer.prototype.slice does not copy.
      listener.onBytes(
        length > smallBytes ? Uint8Array.prototype.slice.call(buffer, 0, length) : beside(buffer, length),
      );
      return true;
    },
  };

  /** Inspects the first bytes received, and closes the connection if they are an HTTP/1 response. */
  function isHttp1(bytes: Uint8Array): boolean {
    spoke = true;
    failure = http1Failure(url, bytes);
    if (failure) {
      socket?.destroy();
    }
    return failure !== undefined;
  }

  function opened(): void {
    open = true;
    listener.onOpen();
  }

  function take(taken: Socket): void {
    socket = taken;
    taken.setNoDelay(true);
    taken.on("drain", () => listener.onDrain());
    taken.on("error", (reason) => {
      failure ??= open ? lostConnection(url, reason, spoke) : dialFailure(url, reason);
    });
    // The peer has closed its side and may never read pending writes, so do not wait for them.
    taken.once("end", () => taken.destroy());
    taken.once("close", () => {
      if (!open && !destroyed) {
        failure ??= dialFailure(url, new Error("the connection was closed"));
      }
      listener.onClose(failure);
    });
    if (options.proxy !== undefined) {
      // This also delivers any bytes that arrived together with the proxy's response.
      taken.on("data", (chunk: Uint8Array) => {
        if (spoke || !isHttp1(chunk)) {
          listener.onBytes(chunk);
        }
      });
    }
    if (url.startsWith("https:")) {
      taken.once("secureConnect", opened);
    } else if (taken.connecting) {
      taken.once("connect", opened);
    } else {
      opened();
    }
    for (const bytes of early) {
      taken.write(bytes);
    }
    early = [];
    if (ending) {
      taken.end();
    }
    taken.resume();
  }

  openSocket(url, options, {
    onread,
    signal: abandoned.signal,
    onSocket(one) {
      held.push(one);
      if (!hold) {
        one.unref();
      }
    },
    take,
  }).catch((reason: CallFailure) => {
    early = [];
    listener.onClose(destroyed ? undefined : reason);
  });

  return {
    write(bytes) {
      if (socket) {
        return !socket.writable || socket.write(bytes);
      }
      early.push(bytes);
      return true;
    },
    isTaken: () => (socket ? socket.writableLength === 0 : early.length === 0),
    end() {
      ending = true;
      socket?.end();
    },
    destroy() {
      destroyed = true;
      abandoned.abort();
      socket?.destroy();
    },
    ref(on) {
      hold = on;
      for (const one of held) {
        on ? one.ref() : one.unref();
      }
    },
  };
};

/**
 * Copies a chunk into the pool. Allocating a separate buffer would cost more than all other processing of a SendMessage
 * response.
 */
function beside(buffer: Uint8Array, length: number): Uint8Array {
  const copy = pool.place(length).bytes;
  copy.set(buffer.subarray(0, length));
  return copy;
}
