import type { OnReadOpts, Socket } from "node:net";
import type { CallFailure } from "../call-failure.ts";
import type { Dial } from "./byte-stream.ts";
import { classifyConnectionError, dialFailure } from "./failure.ts";
import { http1Failure } from "./http1-response.ts";
import { openSocket } from "./node-socket.ts";
import { copyChunk, readBufferBytes } from "./read-buffer.ts";

/** Opens a connection with node:net and node:tls. Used in Node, Deno and Bun. */
export const dialNode: Dial = (url, options = {}, listener) => {
  const controller = new AbortController();
  /** Bytes written before the socket exists. */
  let pendingWrites: Uint8Array[] = [];
  let socket: Socket | undefined;
  const sockets: Socket[] = [];
  let isReferenced = true;
  let open = false;
  let hasReceived = false;
  let ending = false;
  let failure: CallFailure | undefined;
  let destroyed = false;

  // Read into one reusable buffer and copy from it. Allocating a buffer and emitting an event for each read would add
  // significantly to the cost of handling a response.
  const onread: OnReadOpts = {
    buffer: new Uint8Array(readBufferBytes),
    callback(length, buffer) {
      if (!hasReceived && isHttp1(buffer.subarray(0, length))) {
        return true;
      }
      listener.onBytes(copyChunk(buffer, length));
      return true;
    },
  };

  /** Inspects the first bytes received, and closes the connection if they are an HTTP/1 response. */
  function isHttp1(bytes: Uint8Array): boolean {
    hasReceived = true;
    failure = http1Failure(url, bytes);
    if (failure) {
      socket?.destroy();
    }
    return failure !== undefined;
  }

  function onOpen(): void {
    open = true;
    listener.onOpen();
  }

  function attach(brokerSocket: Socket, emitsData: boolean): void {
    socket = brokerSocket;
    brokerSocket.setNoDelay(true);
    brokerSocket.on("drain", () => listener.onDrain());
    brokerSocket.on("error", (reason) => {
      failure ??= open ? classifyConnectionError(url, reason, hasReceived) : dialFailure(url, reason);
    });
    // The peer has closed its side and may never read pending writes, so do not wait for them.
    brokerSocket.once("end", () => brokerSocket.destroy());
    brokerSocket.once("close", () => {
      if (!open && !destroyed) {
        failure ??= dialFailure(url, new Error("the connection was closed"));
      }
      listener.onClose(failure);
    });
    if (emitsData) {
      // This also delivers any bytes that arrived together with a proxy's response.
      brokerSocket.on("data", (chunk: Uint8Array) => {
        if (hasReceived || !isHttp1(chunk)) {
          listener.onBytes(chunk);
        }
      });
    }
    if (url.startsWith("https:")) {
      brokerSocket.once("secureConnect", onOpen);
    } else if (brokerSocket.connecting) {
      brokerSocket.once("connect", onOpen);
    } else {
      onOpen();
    }
    for (const bytes of pendingWrites) {
      brokerSocket.write(bytes);
    }
    pendingWrites = [];
    if (ending) {
      brokerSocket.end();
    }
    brokerSocket.resume();
  }

  openSocket(url, options, {
    onread,
    signal: controller.signal,
    onSocket(newSocket) {
      sockets.push(newSocket);
      if (!isReferenced) {
        newSocket.unref();
      }
    },
    attach,
  }).catch((reason: CallFailure) => {
    pendingWrites = [];
    listener.onClose(destroyed ? undefined : reason);
  });

  return {
    write(bytes) {
      if (socket) {
        return !socket.writable || socket.write(bytes);
      }
      pendingWrites.push(bytes);
      return true;
    },
    isFlushed: () => (socket ? socket.writableLength === 0 : pendingWrites.length === 0),
    end() {
      ending = true;
      socket?.end();
    },
    destroy() {
      destroyed = true;
      controller.abort();
      socket?.destroy();
    },
    ref(shouldRef) {
      isReferenced = shouldRef;
      for (const handle of sockets) {
        shouldRef ? handle.ref() : handle.unref();
      }
    },
  };
};
