import { withDetails } from "../../lib/error-details.ts";
import { createEventLoopRef, nextMicrotask } from "../../lib/event-loop.ts";
import { now } from "../../lib/time.ts";
import { delay } from "../../lib/timers.ts";
import { CallFailure } from "../call-failure.ts";
import type { Dial } from "../dial/byte-stream.ts";
import { notHttp2Hint } from "../error-causes.ts";
import { createConnection } from "../http2/connection.ts";
import * as ErrorCode from "../http2/error-code.ts";
import { ConnectionError, errorCodeName, type StreamFailure } from "../http2/failures.ts";
import { createFieldsDecoder } from "../http2/fields-decoder.ts";
import { createEncoder } from "../http2/hpack/encoder.ts";
import type { DialOptions } from "../transport-options.ts";
import type { Peer, RequestHead, SocketSession } from "./call.ts";
import { type Quiet, tooManyPings, watchOver } from "./keepalive.ts";

export type { SocketSession };

export interface SocketSessionOptions {
  url: string;
  options: DialOptions | undefined;
  dial: Dial;
  quiet: Quiet;
}

/** Closes a connection without notifying the peer, which may be unreachable. */
function drop({ connection, socket }: Peer, why = new Error("the connection was closed")): void {
  connection.ended(why);
  socket.destroy();
}

/** Milliseconds to wait for the peer to close its side before the socket is destroyed. */
const lingerMs = 1_000;

/**
 * Milliseconds that a probe connection waits after receiving SETTINGS before it sends a ping. The delay gives the
 * original connection time to respond, because a peer that recovers from a stall serves its connections in any order.
 */
const settleMs = 100;

export function createSocketSession({ url, options, dial, quiet }: SocketSessionOptions): SocketSession {
  // Includes ended connections until their sockets close.
  const peers = new Set<Peer>();
  let current: Peer | undefined;
  let closed = false;
  let spoke = false;

  /**
   * Opens a connection. If `onAlive` is set, the connection is a probe, and `onAlive` is called when the peer responds
   * to its ping.
   */
  function open(onAlive?: () => void): Peer {
    const encoder = createEncoder();
    let opened = false;
    // A probe connection, which checks whether the peer is still reachable while this connection is unresponsive.
    let trial: Peer | undefined;
    let why: CallFailure | undefined;
    let stopLingering: (() => void) | undefined;
    const socket = dial(url, options, {
      onOpen() {
        opened = true;
      },
      onBytes: (chunk) => connection.receive(chunk),
      onDrain: () => connection.drained(),
      onClose(failure) {
        why = failure;
        peers.delete(peer);
        stopLingering?.();
        connection.ended(failure);
      },
    });
    const connection = createConnection<RequestHead>({
      write: socket.write,
      isTaken: socket.isTaken,
      end() {
        if (!opened) {
          socket.destroy();
        } else if (peers.has(peer)) {
          socket.end();
          stopLingering = delay(socket.destroy, lingerMs);
        }
      },
      schedule: nextMicrotask,
      delay,
      now,
      encodeHead: ({ prepared, rest }) => encoder.encodePrepared(prepared, rest),
      onHeaderTableSize: encoder.setMaxTableSize,
      decodeFields: createFieldsDecoder(),
      onSettings(maxStreams) {
        spoke = true;
        options?.onMaxStreams?.(maxStreams);
        if (onAlive) {
          delay(connection.ping, settleMs);
        }
      },
      onPingAck: onAlive,
      onDraining(code, words) {
        if (code === ErrorCode.enhanceYourCalm && words === tooManyPings) {
          quiet.double();
        }
        if (current === peer) {
          current = undefined;
        }
      },
      onEnd() {
        if (current === peer) {
          current = undefined;
        }
        watch.stop();
        endTrial();
      },
    });
    const hold = createEventLoopRef((on) => {
      socket.ref(on);
      if (on) {
        watch.begin();
      }
    });
    function endTrial(): void {
      if (trial) {
        drop(trial);
        trial = undefined;
      }
    }
    const watch = watchOver(
      {
        ...connection,
        waiting: () => connection.load() - connection.queued() - peer.resting,
        onDoubt() {
          options?.onDoubt?.();
          const heard = connection.received();
          // A peer that has never sent data would not respond on a new connection either.
          if (heard > 0 && !(trial && peers.has(trial))) {
            const decide = () => {
              if (connection.received() === heard) {
                drop(peer, new Error("the peer stopped responding on this connection, but responds on a new one"));
              }
            };
            // Use a timer, so that pending data on both connections is read first.
            trial = open(() => delay(decide, 0));
          }
        },
        onHeard: endTrial,
        onGone: () => drop(peer, new Error("the peer did not respond to a keepalive ping")),
      },
      quiet,
    );
    const peer: Peer = {
      connection,
      socket,
      resting: 0,
      updateRef: () => hold(connection.load() > 0),
      silentMs: watch.silentMs,
      told(failure) {
        // A queued call was never sent, regardless of how the connection was lost.
        const unsent = failure.kind === "refused" && why?.kind === "lost";
        // Before any HTTP/2 data arrives, a TCP reset is treated like a normal close, because timing determines which
        // of the two the client observes.
        const silent = why?.kind === "lost" && !spoke;
        return unsent || silent ? understood(failure, opened) : (why ?? understood(failure, opened));
      },
    };
    peers.add(peer);
    return peer;
  }

  function understood(failure: StreamFailure, opened: boolean): CallFailure {
    const { kind, code, message } = failure;
    const named = code === undefined || kind === "malformed" ? message : `${message} (${errorCodeName(code)})`;
    if (closed) {
      return new CallFailure("lost", `the connection to ${url} was closed by the client`, { cause: failure });
    }
    if (!opened) {
      return new CallFailure("unreachable", `cannot connect to ${url}: ${named}`, { cause: failure });
    }
    if (kind === "refused") {
      return new CallFailure("refused", `${url} refused the call: ${named}`, { cause: failure });
    }
    if (!spoke) {
      const how = failure.cause instanceof ConnectionError || kind === "malformed" ? "garbled" : "silent";
      const hint = `${url} did not respond with HTTP/2 (${named}); ${notHttp2Hint(url)}`;
      return new CallFailure(how, hint, { cause: failure });
    }
    return kind === "reset"
      ? withDetails(new CallFailure("reset", `${url} reset the call: ${named}`, { cause: failure }), {
          resetCode: failure.code,
        })
      : new CallFailure("lost", `the connection to ${url} was lost: ${named}`, { cause: failure });
  }

  return {
    take() {
      if (closed) {
        return new CallFailure("aborted", `the connection to ${url} was closed`);
      }
      if (!current?.connection.takesRequests()) {
        current = open();
      }
      return current;
    },
    current: () => current,
    silentMs: () => current?.silentMs() ?? 0,
    close() {
      closed = true;
      for (const peer of [...peers]) {
        drop(peer);
      }
    },
  };
}
