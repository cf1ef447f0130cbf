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
import { startKeepalive, tooManyPings } from "./keepalive.ts";
import type { PeerLimits } from "./peer-limits.ts";

export type { SocketSession };

export interface SocketSessionOptions {
  url: string;
  options: DialOptions | undefined;
  dial: Dial;
  limits: PeerLimits;
}

/** Closes a connection without notifying the peer, which may be unreachable. */
function drop({ connection, socket }: Peer, reason = new Error("the connection was closed")): void {
  connection.handleClose(reason);
  socket.destroy();
}

/** Milliseconds to wait for the peer to close its side before the socket is destroyed. */
const lingerMs = 1_000;

/**
 * Milliseconds that a probe connection waits after receiving SETTINGS before it sends a ping. The delay gives the
 * original connection time to respond, because a peer that recovers from a stall serves its connections in any order.
 */
const settleMs = 100;

export function createSocketSession({ url, options, dial, limits }: SocketSessionOptions): SocketSession {
  // Includes ended connections until their sockets close.
  const peers = new Set<Peer>();
  let current: Peer | undefined;
  let closed = false;
  let hasReceivedHttp2 = false;

  /**
   * Opens a connection. If `onAlive` is set, the connection is a probe, and `onAlive` is called when the peer responds
   * to its ping.
   */
  function open(onAlive?: () => void): Peer {
    const encoder = createEncoder();
    let opened = false;
    // A probe connection, which checks whether the peer is still reachable while this connection is unresponsive.
    let probe: Peer | undefined;
    let closeFailure: CallFailure | undefined;
    let stopLingering: (() => void) | undefined;
    const socket = dial(url, options, {
      onOpen() {
        opened = true;
      },
      onBytes: (chunk) => connection.receive(chunk),
      onDrain: () => connection.handleDrain(),
      onClose(failure) {
        closeFailure = failure;
        peers.delete(peer);
        stopLingering?.();
        if (connection.acceptsRequests()) {
          limits.recordClose(connection);
        }
        connection.handleClose(failure);
      },
    });
    const connection = createConnection<RequestHead>({
      write: socket.write,
      isFlushed: socket.isFlushed,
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
      allowsMarkers: limits.allowsMarkers(),
      encodeHead: ({ prepared, rest }) => encoder.encodePrepared(prepared, rest),
      onHeaderTableSize: encoder.setMaxTableSize,
      decodeFields: createFieldsDecoder(),
      onSettings(maxStreams) {
        hasReceivedHttp2 = true;
        options?.onMaxStreams?.(maxStreams);
        if (onAlive) {
          delay(connection.ping, settleMs);
        }
      },
      onPingAck: onAlive,
      onDraining(code, debugData) {
        if (code === ErrorCode.enhanceYourCalm && debugData === tooManyPings) {
          limits.doublePingInterval();
        } else if (code === ErrorCode.enhanceYourCalm && connection.hasRecentMarker()) {
          limits.stopMarkers();
        } else if (code !== ErrorCode.noError) {
          limits.recordClose(connection);
        }
        if (current === peer) {
          current = undefined;
        }
      },
      onEnd() {
        if (current === peer) {
          current = undefined;
        }
        keepalive.stop();
        closeProbe();
      },
    });
    const setRef = createEventLoopRef((shouldRef) => {
      socket.ref(shouldRef);
      if (shouldRef) {
        keepalive.begin();
      }
    });
    function closeProbe(): void {
      if (probe) {
        drop(probe);
        probe = undefined;
      }
    }
    const keepalive = startKeepalive(
      {
        ...connection,
        pendingCalls: () => connection.streamCount() - connection.queuedCount() - peer.idleStreams,
        onUnresponsive() {
          options?.onUnresponsive?.();
          // A peer that ignores pings may still acknowledge a marker.
          connection.mark();
          const chunksReceived = connection.chunksReceived();
          // A peer that has never sent data would not respond on a new connection either.
          if (chunksReceived > 0 && !(probe && peers.has(probe))) {
            const dropIfUnresponsive = () => {
              if (connection.chunksReceived() === chunksReceived) {
                drop(peer, new Error("the peer stopped responding on this connection, but responds on a new one"));
              }
            };
            // Use a timer, so that pending data on both connections is read first.
            probe = open(() => delay(dropIfUnresponsive, 0));
            // A probe has no calls, so it must not keep the process alive.
            probe.updateRef();
          }
        },
        onActivity: closeProbe,
        onDead: () => drop(peer, new Error("the peer did not respond to a keepalive ping")),
      },
      limits.pingIntervalMs,
    );
    const peer: Peer = {
      connection,
      socket,
      idleStreams: 0,
      updateRef: () => setRef(connection.streamCount() > 0),
      silentMs: keepalive.silentMs,
      toCallFailure(failure) {
        // A queued call was never sent, regardless of how the connection was lost.
        const unsent = failure.kind === "refused" && closeFailure?.kind === "lost";
        // Before any HTTP/2 data arrives, a TCP reset is treated like a normal close, because timing determines which
        // of the two the client observes.
        const silent = closeFailure?.kind === "lost" && !hasReceivedHttp2;
        return unsent || silent ? classifyFailure(failure, opened) : (closeFailure ?? classifyFailure(failure, opened));
      },
    };
    peers.add(peer);
    return peer;
  }

  function classifyFailure(failure: StreamFailure, opened: boolean): CallFailure {
    const { kind, code, message } = failure;
    const detail = code === undefined || kind === "malformed" ? message : `${message} (${errorCodeName(code)})`;
    if (closed) {
      return new CallFailure("lost", `the connection to ${url} was closed by the client`, { cause: failure });
    }
    if (!opened) {
      return new CallFailure("unreachable", `cannot connect to ${url}: ${detail}`, { cause: failure });
    }
    if (kind === "refused") {
      return new CallFailure("refused", `${url} refused the call: ${detail}`, { cause: failure });
    }
    if (!hasReceivedHttp2) {
      const failureKind = failure.cause instanceof ConnectionError || kind === "malformed" ? "garbled" : "silent";
      const hint = `${url} did not respond with HTTP/2 (${detail}); ${notHttp2Hint(url)}`;
      return new CallFailure(failureKind, hint, { cause: failure });
    }
    const callFailure =
      kind === "reset"
        ? new CallFailure("reset", `${url} reset the call: ${detail}`, { cause: failure })
        : new CallFailure("lost", `the connection to ${url} was lost: ${detail}`, { cause: failure });
    // A failure of the whole connection has a cause, or the code of a GOAWAY frame.
    return kind === "lost" || failure.cause ? callFailure : withDetails(callFailure, { resetCode: code });
  }

  return {
    acquire() {
      if (closed) {
        return new CallFailure("aborted", `the connection to ${url} was closed`);
      }
      if (!current?.connection.acceptsRequests()) {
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
