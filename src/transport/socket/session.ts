import { withDetails } from "../../lib/error-details.ts";
import { createEventLoopRef } from "../../lib/event-loop-ref.ts";
import { nextMicrotask } from "../../lib/next-microtask.ts";
import { delay } from "../../lib/sleep.ts";
import { now } from "../../lib/time.ts";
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

/** Ends a connection without a word to the peer, which may be gone. */
function drop({ connection, socket }: Peer, why = new Error("the connection was closed")): void {
  connection.ended(why);
  socket.destroy();
}

/** A peer that does not take note of the end of a connection has it ended for it, so many milliseconds later. */
const lingerMs = 1_000;

/** A peer that was held up comes to all its connections again, in any order: so long after it spoke on the new one it is asked there. */
const settleMs = 100;

export function createSocketSession({ url, options, dial, quiet }: SocketSessionOptions): SocketSession {
  // Also those that have ended, until their sockets have.
  const peers = new Set<Peer>();
  let current: Peer | undefined;
  let closed = false;
  let spoke = false;

  /** `onAlive`: for a connection that is only to show that the peer is there. Told when it answers on it. */
  function open(onAlive?: () => void): Peer {
    const encoder = createEncoder();
    let opened = false;
    // Shows whether the peer would be heard on another connection, while nothing is on this one.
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
          // One that has never spoken would not on another connection, either.
          if (heard > 0 && !(trial && peers.has(trial))) {
            const decide = () => {
              if (connection.received() === heard) {
                drop(peer, new Error("the peer answers only on a new connection"));
              }
            };
            // By a timer: what has come on both is read before.
            trial = open(() => delay(decide, 0));
          }
        },
        onHeard: endTrial,
        onGone: () => drop(peer, new Error("the peer gives no sign of life")),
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
        // What waited for its turn never went out, however the connection was lost.
        const unsent = failure.kind === "refused" && why?.kind === "lost";
        // One that is reset before a word of HTTP/2 tells as little as one that is closed: it is chance which of them is seen.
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
      return new CallFailure("lost", `the connection to ${url} was given up`, { cause: failure });
    }
    if (!opened) {
      return new CallFailure("unreachable", `cannot connect to ${url}: ${named}`, { cause: failure });
    }
    if (kind === "refused") {
      return new CallFailure("refused", `${url} refused the call: ${named}`, { cause: failure });
    }
    if (!spoke) {
      const how = failure.cause instanceof ConnectionError || kind === "malformed" ? "garbled" : "silent";
      const hint = `${url} does not speak HTTP/2 (${named}); ${notHttp2Hint(url)}`;
      return new CallFailure(how, hint, { cause: failure });
    }
    return kind === "reset"
      ? withDetails(new CallFailure("reset", `${url} broke the call off: ${named}`, { cause: failure }), {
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
    silentMs: () => current?.silentMs() ?? 0,
    close() {
      closed = true;
      for (const peer of [...peers]) {
        drop(peer);
      }
    },
  };
}
