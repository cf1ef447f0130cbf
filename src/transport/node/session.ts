import { type ClientHttp2Session, type ClientHttp2Stream, connect, type OutgoingHttpHeaders } from "node:http2";
import type { Socket } from "node:net";
import { unlessAborted } from "../../lib/abort.ts";
import { isRuntimeBefore } from "../../lib/runtime-version.ts";
import { CallFailure } from "../call-failure.ts";
import { dialFailure } from "../dial/failure.ts";
import { openSocket } from "../dial/node-socket.ts";
import { formatCauses, notHttp2Hint } from "../error-causes.ts";
import { connectionReceiveWindow, streamReceiveWindow } from "../http2/constants.ts";
import type { DialOptions } from "../transport-options.ts";
import { createResetScheduler } from "./reset-scheduler.ts";

/** A request that was sent or is queued. */
export interface NodeRequest {
  readonly stream: ClientHttp2Stream;
  /**
   * Cancels the request, so that it no longer keeps the process alive. Calls `reset` as soon as the rate limit allows
   * the stream to be reset.
   */
  cancel(reset: () => void): void;
}

/**
 * The node:http2 connection to one broker. It is opened by the first request, and reopened after a disconnect or
 * GOAWAY.
 */
export interface NodeSession {
  /** Starts a POST request. Rejects with a {@link CallFailure} if the request was not sent. */
  request(path: string, header: OutgoingHttpHeaders, signal?: AbortSignal): Promise<NodeRequest>;
  /** Whether the server has ever sent HTTP/2 data. */
  hasReceivedHttp2(): boolean;
  /** Whether the latest connection is open and accepts calls. */
  connected(): boolean;
  /** Closes the connection and fails all calls on it. */
  close(): void;
}

interface NodeConnection {
  /** Resolves when the connection is open. Rejects with a {@link CallFailure} if it cannot be established. */
  readonly ready: Promise<ConnectedSession>;
  session: ClientHttp2Session | undefined;
  /** Whether the connection is draining or has failed. Calls in flight continue. */
  isClosing: boolean;
  /**
   * Keeps the process alive until the returned function is called. By itself, an idle or connecting socket does not
   * keep the process alive.
   */
  retain(): () => void;
  /** Closes the connection immediately. */
  destroy(): void;
}

interface ConnectedSession {
  readonly session: ClientHttp2Session;
  readonly registerStream: ReturnType<typeof createResetScheduler>;
}

/** Earlier versions of Bun hang after `setLocalWindowSize`. */
const canResizeWindows: boolean = !isRuntimeBefore("Bun", "1.5.0");

export function createNodeSession(url: string, options: DialOptions = {}): NodeSession {
  const { host } = new URL(url);
  const connections = new Set<NodeConnection>();
  let current: NodeConnection | undefined;
  let hasReceivedHttp2 = false;
  let closed = false;

  function dial(): NodeConnection {
    const controller = new AbortController();
    const { signal } = controller;
    const { promise: ready, resolve, reject } = Promise.withResolvers<ConnectedSession>();
    const sockets: Socket[] = [];
    let refCount = 0;
    const connection: NodeConnection = {
      ready,
      session: undefined,
      isClosing: false,
      retain,
      destroy: () => controller.abort(),
    };
    const end = () => {
      connections.delete(connection);
      connection.isClosing = true;
    };

    function updateRef(): void {
      // Once the session is connected, some runtimes ignore the ref state of its socket.
      const { session } = connection;
      for (const handle of session && !session.connecting ? [session, ...sockets] : sockets) {
        if (!handle.destroyed) {
          refCount > 0 ? handle.ref() : handle.unref();
        }
      }
    }

    function retain(): () => void {
      let isHeld = true;
      if (++refCount === 1) {
        updateRef();
      }
      return () => {
        if (isHeld && --refCount === 0) {
          updateRef();
        }
        isHeld = false;
      };
    }

    function onSocket(socket: Socket): void {
      sockets.push(socket);
      updateRef();
    }

    function attach(socket: Socket): void {
      // maxSessionMemory is in MB. With the default of 10, Node rejects large messages that are sent concurrently.
      const session = connect(url, {
        createConnection: () => socket,
        maxSessionMemory: 1_000,
        ...(canResizeWindows && { settings: { initialWindowSize: streamReceiveWindow } }),
      });
      const connected: ConnectedSession = {
        session,
        registerStream: createResetScheduler(session),
      };
      let failure: unknown;
      connection.session = session;
      socket.on("error", () => {});
      session.once("connect", () => {
        updateRef();
        if (canResizeWindows && !session.destroyed) {
          session.setLocalWindowSize(connectionReceiveWindow);
        }
        resolve(connected);
      });
      // This listener is never removed, because an unhandled "error" event terminates the process.
      session.on("error", (error) => {
        failure ??= error;
        reject(dialFailure(url, failure));
      });
      session.once("close", () => {
        end();
        reject(dialFailure(url, failure ?? new Error("the connection was closed")));
      });
      session.on("remoteSettings", ({ maxConcurrentStreams = Number.POSITIVE_INFINITY }) => {
        hasReceivedHttp2 = true;
        options.onMaxStreams?.(maxConcurrentStreams);
      });
      session.once("goaway", () => {
        connection.isClosing = true;
      });
      signal.addEventListener("abort", () => {
        session.destroy();
        // In some runtimes, destroying a session before it has connected leaves the socket open.
        socket.destroy();
      });
    }

    connections.add(connection);
    openSocket(url, options, { signal, onSocket, attach }).catch(reject);
    ready.catch(end);
    return connection;
  }

  function isUsable({ isClosing, session }: NodeConnection): boolean {
    return !isClosing && !session?.closed && !session?.destroyed;
  }

  function track(stream: ClientHttp2Stream, { registerStream }: ConnectedSession, release: () => void): NodeRequest {
    const scheduleReset = registerStream(stream);
    stream.once("response", () => {
      hasReceivedHttp2 = true;
    });
    stream.once("close", release);
    return {
      stream,
      cancel(reset) {
        release();
        scheduleReset(reset);
      },
    };
  }

  return {
    async request(path, header, signal) {
      for (let attempt = 1; ; attempt++) {
        if (closed) {
          throw new CallFailure("aborted", `the connection to ${url} was closed`);
        }
        if (!current || !isUsable(current)) {
          current = dial();
        }
        const connection = current;
        const release = connection.retain();
        const connected = await unlessAborted(connection.ready, signal).catch((reason) => {
          release();
          throw signal?.aborted ? new CallFailure("aborted", "the call was aborted before it was sent") : reason;
        });
        try {
          // Node omits the brackets of an IPv6 address from the default :authority.
          const pseudoHeaders = { ":authority": host, ":method": "POST", ":path": path };
          return track(connected.session.request({ ...header, ...pseudoHeaders }), connected, release);
        } catch (reason) {
          release();
          // The session ended between two turns of the event loop, so the request was not sent.
          if (isUsable(connection) || attempt === 3) {
            const kind = hasReceivedHttp2 ? "refused" : "silent";
            throw new CallFailure(
              kind,
              `${url} closed the connection (${formatCauses(reason)}); ${notHttp2Hint(url)}`,
              {
                cause: reason,
              },
            );
          }
        }
      }
    },
    hasReceivedHttp2: () => hasReceivedHttp2,
    connected: () => current?.session !== undefined && !current.session.connecting && isUsable(current),
    close() {
      closed = true;
      for (const connection of connections) {
        connection.destroy();
      }
    },
  };
}
