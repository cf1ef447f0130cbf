import { type ClientHttp2Session, type ClientHttp2Stream, connect, type OutgoingHttpHeaders } from "node:http2";
import type { Socket } from "node:net";
import { unlessAborted } from "../../lib/abort.ts";
import { CallFailure } from "../call-failure.ts";
import { dialFailure } from "../dial/failure.ts";
import { openSocket } from "../dial/node-socket.ts";
import { notHttp2Hint, plainWords } from "../error-causes.ts";
import type { DialOptions } from "../transport-options.ts";
import { spaceResets } from "./resets.ts";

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
  spokeHttp2(): boolean;
  /** Whether the latest connection is open and accepts calls. */
  connected(): boolean;
  /** Closes the connection and fails all calls on it. */
  close(): void;
}

interface Dialled {
  /** Resolves when the connection is open. Rejects with a {@link CallFailure} if it cannot be established. */
  readonly ready: Promise<Connected>;
  session: ClientHttp2Session | undefined;
  /** Whether the connection is draining or has failed. Calls in flight continue. */
  leaving: boolean;
  /**
   * Keeps the process alive until the returned function is called. By itself, an idle or connecting socket does not
   * keep the process alive.
   */
  retain(): () => void;
  /** Closes the connection immediately. */
  destroy(): void;
}

interface Connected {
  readonly session: ClientHttp2Session;
  readonly spaceReset: ReturnType<typeof spaceResets>;
}

export function createNodeSession(url: string, options: DialOptions = {}): NodeSession {
  const { host } = new URL(url);
  const all = new Set<Dialled>();
  let current: Dialled | undefined;
  let spoke = false;
  let closed = false;

  function dial(): Dialled {
    const abandoned = new AbortController();
    const { signal } = abandoned;
    let resolve: (connected: Connected) => void = () => {};
    let reject: (failure: CallFailure) => void = () => {};
    const ready = new Promise<Connected>((onConnected, onFailure) => {
      resolve = onConnected;
      reject = onFailure;
    });
    const sockets: Socket[] = [];
    let retained = 0;
    const dialled: Dialled = { ready, session: undefined, leaving: false, retain, destroy: () => abandoned.abort() };
    const end = () => {
      all.delete(dialled);
      dialled.leaving = true;
    };

    function updateRef(): void {
      // Once the session is connected, some runtimes ignore the ref state of its socket.
      const { session } = dialled;
      for (const handle of session && !session.connecting ? [session, ...sockets] : sockets) {
        if (!handle.destroyed) {
          retained > 0 ? handle.ref() : handle.unref();
        }
      }
    }

    function retain(): () => void {
      let isHeld = true;
      if (++retained === 1) {
        updateRef();
      }
      return () => {
        if (isHeld && --retained === 0) {
          updateRef();
        }
        isHeld = false;
      };
    }

    function onSocket(socket: Socket): void {
      sockets.push(socket);
      updateRef();
    }

    function take(socket: Socket): void {
      // maxSessionMemory is in MB. With the default of 10, Node rejects large messages that are sent concurrently.
      const session = connect(url, { createConnection: () => socket, maxSessionMemory: 1_000 });
      const connected: Connected = { session, spaceReset: spaceResets(session) };
      let failure: unknown;
      dialled.session = session;
      socket.on("error", () => {});
      session.once("connect", () => {
        updateRef();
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
        spoke = true;
        options.onMaxStreams?.(maxConcurrentStreams);
      });
      session.once("goaway", () => {
        dialled.leaving = true;
      });
      signal.addEventListener("abort", () => {
        session.destroy();
        // In some runtimes, destroying a session before it has connected leaves the socket open.
        socket.destroy();
      });
    }

    all.add(dialled);
    openSocket(url, options, { signal, onSocket, take }).catch(reject);
    ready.catch(end);
    return dialled;
  }

  function usable({ leaving, session }: Dialled): boolean {
    return !leaving && !session?.closed && !session?.destroyed;
  }

  function track(stream: ClientHttp2Stream, { spaceReset }: Connected, release: () => void): NodeRequest {
    const scheduleReset = spaceReset(stream);
    stream.once("response", () => {
      spoke = true;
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
        if (!current || !usable(current)) {
          current = dial();
        }
        const dialled = current;
        const release = dialled.retain();
        const connected = await unlessAborted(dialled.ready, signal).catch((reason) => {
          release();
          throw signal?.aborted ? new CallFailure("aborted", "the call was aborted before it was sent") : reason;
        });
        try {
          // Node 24 omits the brackets of an IPv6 address from the default :authority.
          const own = { ":authority": host, ":method": "POST", ":path": path };
          return track(connected.session.request({ ...header, ...own }), connected, release);
        } catch (reason) {
          release();
          // The session ended between two turns of the event loop, so the request was not sent.
          if (usable(dialled) || attempt === 3) {
            const kind = spoke ? "refused" : "silent";
            throw new CallFailure(kind, `${url} closed the connection (${plainWords(reason)}); ${notHttp2Hint(url)}`, {
              cause: reason,
            });
          }
        }
      }
    },
    spokeHttp2: () => spoke,
    connected: () => current?.session !== undefined && !current.session.connecting && usable(current),
    close() {
      closed = true;
      for (const dialled of all) {
        dialled.destroy();
      }
    },
  };
}
