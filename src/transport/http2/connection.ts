import { isError } from "../../lib/cross-realm.ts";
import { createCanceledStreams } from "./canceled-streams.ts";
import { connectionReceiveWindow, maxStreamId, streamReceiveWindow } from "./constants.ts";
import * as ErrorCode from "./error-code.ts";
import { ConnectionError, StreamFailure, type StreamFailureKind } from "./failures.ts";
import type { HeaderFields } from "./fields.ts";
import { createFloodGuard } from "./flood-guard.ts";
import { createFrameReader } from "./frame-reader.ts";
import { createFrameWriter } from "./frame-writer.ts";
import { createIncoming } from "./incoming.ts";
import { createMarkers, type Marker } from "./markers.ts";
import { createOutgoing } from "./outgoing.ts";
import { createPacer } from "./pacer.ts";
import { createResetLimiter, type ResetLimiter } from "./reset-limiter.ts";
import * as Setting from "./setting-id.ts";
import { initialSettings } from "./settings.ts";
import { type Http2StreamListener, newStream, noopListener, type Stream } from "./stream.ts";

/** The client side of an HTTP/2 connection (RFC 9113). The caller performs the I/O. */
export interface Http2Connection<Head> {
  /**
   * Starts a request. `head` is passed to `encodeHead`. If `hasMore` is true, the caller sends the rest of the body
   * with `write()`. If the connection no longer accepts requests, the listener is notified synchronously with a failure
   * of kind `"refused"`. A request with a `flow` is paced by the send window, and must have a complete, non-empty body.
   */
  request(
    head: Head,
    body: Uint8Array | undefined,
    hasMore: boolean,
    listener: Http2StreamListener,
    flow?: object,
  ): Stream<Head>;
  /** Sends the next chunk of a request body. The listener's `onDrain` is called when all queued data has been sent. */
  write(stream: Stream<Head>, bytes: Uint8Array | undefined, end: boolean): void;
  /** Releases flow-control credit for bytes that the reader has consumed. */
  consume(stream: Stream<Head>, bytes: number): void;
  /** Cancels a stream. Its listener receives no further events. */
  cancel(stream: Stream<Head>): void;
  /** Sends a PING (§6.7). Any incoming data shows that the peer is alive; see {@link chunksReceived}. */
  ping(): void;
  /** Whether new requests are accepted. False after GOAWAY, after closing, or when stream IDs are exhausted. */
  acceptsRequests(): boolean;
  /** Number of open or queued streams, excluding canceled ones. */
  streamCount(): number;
  /** Number of streams queued because of the peer's concurrency limit. */
  queuedCount(): number;
  /** Number of chunks received. */
  chunksReceived(): number;
  /** Number of bytes written. */
  bytesSent(): number;
  /** Upper bound on the request bytes that the peer has not yet read. */
  unreadBytes(): number;
  /** How long a slow link may need to carry the paced bytes that the peer must read before it responds. */
  transferMs(): number;
  /** When at least 4 KiB last arrived. */
  receivedAt(): number;
  /** The time until which the link counts as carrying a backlog, in either direction. Progress counts for `graceMs`. */
  busyUntil(graceMs: number): number;
  /** Like `busyUntil`, for the backlog that delays one stream. Stops advancing once the peer has read the stream. */
  delayedUntil(stream: Stream<Head>, graceMs: number): number;
  /** Returns a marker whose acknowledgement arrives after everything that the peer has sent so far, if it arrives. */
  mark(): Marker;
  /** Whether a marker is in flight or was just acknowledged, so that it may be why the peer ends the connection. */
  hasRecentMarker(): boolean;
  /** When the first marker was sent, if any. */
  firstMarkerAt(): number | undefined;

  // The code that performs the I/O calls the following methods.
  /** Processes received bytes. */
  receive(chunk: Uint8Array): void;
  /** Resumes sending after `write` signaled backpressure. */
  handleDrain(): void;
  /** Reports that the socket has closed, with the cause if there is one. */
  handleClose(cause?: unknown): void;
}

export interface Http2ConnectionOptions<Head> {
  /**
   * Writes bytes, and may retain them until `isFlushed()` is true. Returns `false` to pause writing until
   * `handleDrain()` is called.
   */
  write(bytes: Uint8Array): boolean;
  /** Whether the socket no longer needs any of the written buffers, so that they can be reused. */
  isFlushed(): boolean;
  /** Closes the socket after pending writes. */
  end(): void;
  /** Schedules a function to run at the end of the current turn of the event loop, or shortly after. */
  schedule(callback: () => void): void;
  /**
   * Runs `callback` after `ms` milliseconds without keeping the process alive. Returns a function that cancels the
   * timer.
   */
  delay(callback: () => void, ms: number): () => void;
  /** Encodes the header block of a request. Called in the order in which requests are sent. */
  encodeHead(head: Head): Uint8Array;
  /** Called with the peer's size limit for the encoder's dynamic table. */
  onHeaderTableSize(bytes: number): void;
  /**
   * Decodes the header block in `bytes` between the offsets `from` and `end`. Called for every block. May return the
   * same array for identical blocks. Throws a {@link ConnectionError} or a `StreamError`.
   */
  decodeFields(bytes: Uint8Array, from: number, end: number): HeaderFields;
  /** Called for each SETTINGS frame from the peer, with its concurrent stream limit. */
  onSettings(maxStreams: number): void;
  /** Called when the peer acknowledges a {@link Http2Connection.ping}. */
  onPingAck?: (() => void) | undefined;
  /**
   * Called when the connection stops accepting requests. Open streams continue. `code` and `debugData` are the error
   * code and debug data of the GOAWAY frame.
   */
  onDraining(code: number, debugData: string): void;
  /** Called when the connection has ended. `failure` is set if the peer or the network caused it. */
  onEnd(failure: Error | undefined): void;
  /** Returns the time in milliseconds since an arbitrary origin. */
  now(): number;
  /** Whether the peer tolerates markers. Default: true. */
  allowsMarkers?: boolean;
  /** Receive window of each stream, in bytes. Default: 1 MiB. */
  streamWindow?: number;
  /** Receive window of the connection, in bytes. Default: 16 MiB. */
  connectionWindow?: number;
  /** Maximum size of a header block, compressed or decompressed, in bytes. Default: 64 KiB. */
  maxHeaderBytes?: number;
  /** ID of the first stream, which must be odd (§5.1.1). Default: 1. */
  firstStreamId?: number;
}

/** Number of received bytes that count as progress. A keepalive or an occasional response is not a backlog. */
const progressBytes = 4_096;

export function createConnection<Head>(options: Http2ConnectionOptions<Head>): Http2Connection<Head> {
  const {
    streamWindow = streamReceiveWindow,
    connectionWindow = connectionReceiveWindow,
    maxHeaderBytes = 1 << 16,
    now,
  } = options;
  const { allowsMarkers = true } = options;
  const settings = initialSettings();
  const guard = createFloodGuard(now);
  const canceledStreams = createCanceledStreams();
  let draining = false;
  let isClosed = false;
  // The peer's GOAWAY, if it had an error code.
  let goaway: { code: number; debugData: string } | undefined;
  // Activity is tracked with counters, which are cheaper than timestamps.
  let chunksReceived = 0;
  let bytesSent = 0;
  let receivedSinceProgress = 0;
  let firstMarkerAt: number | undefined;
  let receivedAt = Number.NEGATIVE_INFINITY;

  const writer = createFrameWriter({
    ...options,
    send(bytes) {
      bytesSent += bytes.length;
      if (!isClosed && !options.write(bytes)) {
        outgoing.setPaused(true);
      }
    },
  });
  const markers = createMarkers({ write: allowsMarkers ? writeMarker : undefined, now });
  const pacer = createPacer({
    ...options,
    requestMarker: allowsMarkers ? markers.sendIfIdle : undefined,
    ping,
    onCapacity: () => outgoing.sendBacklog(),
  });
  const outgoing = createOutgoing<Head>({
    ...options,
    writer,
    pacer,
    settings,
    firstStreamId: options.firstStreamId ?? 1,
    onSent: guard.recordSent,
    onExhausted: () => drain(maxStreamId),
  });
  const resets: ResetLimiter<Stream<Head>> = createResetLimiter({
    ...options,
    reset: (stream) => resetStream(stream, ErrorCode.cancel),
    mark: markers.mark,
  });
  const read = createFrameReader(
    createIncoming<Head>({
      ...options,
      writer,
      outgoing,
      settings,
      maxHeaderBytes,
      connectionWindow,
      countFrame: guard.count,
      canceledStreams,
      onPadding: consume,
      onEnd: finish,
      onFailure: fail,
      onSettingsAck,
      onPingAck,
      onGoaway: drain,
    }),
  );

  writer.preface();
  writer.settings([
    // §4.3.1: without a dynamic table, identical bytes always decode to the same fields, so the decoder can cache
    // blocks.
    [Setting.headerTableSize, 0],
    [Setting.enablePush, 0],
    [Setting.initialWindowSize, streamWindow],
    [Setting.maxHeaderListSize, maxHeaderBytes],
  ]);
  writer.windowUpdate(0, connectionWindow - 65_535);

  function writeMarker(): void {
    firstMarkerAt ??= now();
    pacer.onMarkerSent();
    writer.settings([]);
  }

  function onSettingsAck(): void {
    pacer.onMarkerAck();
    markers.onAck();
    outgoing.sendBacklog();
  }

  function ping(): void {
    // The peer echoes the payload, which then shows how far it has read.
    const payload = new Uint8Array(8);
    new DataView(payload.buffer).setBigUint64(0, BigInt(pacer.position()));
    writer.ping(payload, false);
  }

  function onPingAck(payload: DataView): void {
    pacer.confirm(Math.min(pacer.position(), Number(payload.getBigUint64(0))));
    outgoing.sendBacklog();
    options.onPingAck?.();
  }

  const sendingUntil = (graceMs: number) => Math.max(pacer.progressAt() + graceMs, pacer.transferEndsAt());
  const busyUntil = (graceMs: number) => Math.max(pacer.transferEndsAt(), receivedAt) + graceMs;

  function delayedUntil(stream: Stream<Head>, graceMs: number): number {
    const { flow, checkpoint } = stream;
    if (!flow) {
      return Number.NEGATIVE_INFINITY;
    }
    if (outgoing.backlog.has(flow, stream)) {
      // The confirmations that would open the window may be queued behind incoming data.
      return Math.max(sendingUntil(graceMs), outgoing.hasSlot() ? receivedAt + graceMs : 0);
    }
    return checkpoint?.readAt === undefined ? sendingUntil(graceMs) : checkpoint.readAt + graceMs;
  }

  /** Handles the end of a response. Any unsent part of the request is discarded. */
  function finish(stream: Stream<Head>): void {
    resets.onResponse(stream);
    if (stream.sentEnd) {
      pacer.confirm(stream.position);
    } else {
      // §8.1: the peer does not need the rest of the request.
      writer.rstStream(stream.id, ErrorCode.noError);
    }
    removeStream(stream);
  }

  function fail(stream: Stream<Head>, failure: StreamFailure, code?: number): void {
    if (code !== undefined) {
      resetStream(stream, code);
    } else {
      removeStream(stream);
    }
    stream.listener.onFailure(failure);
  }

  function resetStream(stream: Stream<Head>, code: number): void {
    writer.rstStream(stream.id, code);
    canceledStreams.add(stream);
    removeStream(stream);
  }

  function removeStream(stream: Stream<Head>): void {
    stream.done = true;
    resets.delete(stream);
    outgoing.remove(stream);
    endIfDone();
  }

  /** Closes a draining connection once no caller is waiting for a response (§6.8). */
  function endIfDone(): void {
    if (draining && streamCount() === 0) {
      end(undefined);
    }
  }

  /** Stops accepting requests, and fails all queued streams and all streams with an ID above `lastStreamId` (§6.8). */
  function drain(lastStreamId: number, code: number = ErrorCode.noError, debugData = ""): void {
    if (!draining) {
      draining = true;
      options.onDraining(code, debugData);
    }
    if (code !== ErrorCode.noError) {
      goaway = { code, debugData };
    }
    const unprocessed = [...outgoing.unstarted(), ...outgoing.open.toArray()].filter(
      ({ id }) => id === 0 || id > lastStreamId,
    );
    for (const stream of unprocessed) {
      // A listener may cancel other streams.
      if (!stream.done) {
        // A server that has sent headers has started to process the request.
        const kind = stream.gotHeaders ? "lost" : "refused";
        fail(stream, new StreamFailure(kind, "the peer closed the connection", { code }));
      }
    }
    endIfDone();
  }

  function streamCount(): number {
    return outgoing.open.size() + outgoing.unstartedCount() - resets.size();
  }

  /** Releases flow-control credit (§6.9), batching window updates and skipping closed streams. */
  function consume(stream: Stream<Head>, bytes: number): void {
    stream.consumed += bytes;
    if (stream.consumed >= streamWindow >> 1 && !stream.done) {
      writer.windowUpdate(stream.id, stream.consumed);
      stream.credit += stream.consumed;
      stream.consumed = 0;
    }
  }

  function end(failure: Error | undefined): void {
    if (isClosed) {
      return;
    }
    if (failure instanceof ConnectionError) {
      writer.goaway(failure.code);
    }
    writer.flush();
    isClosed = true;
    options.end();
    const { waiting, open } = outgoing.clear();
    resets.clear();
    pacer.stop();
    const kind = failure instanceof ConnectionError ? "malformed" : "lost";
    const reason = failure?.message ?? "the connection was closed";
    const message = goaway?.debugData ? `${reason} (${goaway.debugData})` : reason;
    const notifyFailure = (stream: Stream<Head>, kind: StreamFailureKind) => {
      // A listener may cancel other streams.
      if (!stream.done) {
        stream.done = true;
        stream.listener.onFailure(new StreamFailure(kind, message, { code: goaway?.code, cause: failure }));
      }
    };
    for (const stream of waiting) {
      notifyFailure(stream, "refused");
    }
    for (const stream of open) {
      notifyFailure(stream, kind);
    }
    options.onEnd(failure);
  }

  return {
    request(head, body, hasMore, listener, flow) {
      const stream = newStream(head, body && body.length > 0 ? [body] : [], listener);
      stream.credit = streamWindow;
      stream.ending = !hasMore;
      stream.flow = flow;
      // Send any pending resets that are now due, to free stream slots.
      resets.flush();
      if (draining || isClosed) {
        stream.done = true;
        listener.onFailure(new StreamFailure("refused", "the connection is closing"));
      } else {
        outgoing.begin(stream);
      }
      return stream;
    },
    write(stream, bytes, ending) {
      if (stream.done || stream.ending) {
        return;
      }
      if (bytes && bytes.length > 0) {
        stream.outgoing.push(bytes);
      }
      stream.ending = ending;
      outgoing.pump(stream);
    },
    consume,
    cancel(stream) {
      if (stream.done) {
        return;
      }
      if (stream.id === 0) {
        removeStream(stream);
        return;
      }
      stream.done = true;
      stream.listener = noopListener;
      outgoing.drop(stream);
      if (stream.gotHeaders) {
        // The peer has accepted the stream, and delivers messages to it until the reset arrives.
        resets.onResponse(stream);
      }
      resets.add(stream);
      endIfDone();
    },
    ping,
    acceptsRequests: () => !draining && !isClosed,
    streamCount,
    queuedCount: () => (outgoing.hasSlot() ? 0 : outgoing.unstartedCount()),
    chunksReceived: () => chunksReceived,
    bytesSent: () => bytesSent,
    unreadBytes: outgoing.unreadBytes,
    transferMs: pacer.transferMs,
    receivedAt: () => receivedAt,
    busyUntil,
    delayedUntil,
    mark: markers.mark,
    hasRecentMarker: markers.isRecent,
    firstMarkerAt: () => firstMarkerAt,
    receive(chunk) {
      if (isClosed) {
        return;
      }
      chunksReceived++;
      receivedSinceProgress += chunk.length;
      if (receivedSinceProgress >= progressBytes) {
        receivedSinceProgress = 0;
        receivedAt = now();
      }
      try {
        read(chunk);
        resets.flush();
      } catch (error) {
        end(isError(error) ? error : new Error(String(error)));
      }
    },
    handleDrain: () => outgoing.setPaused(false),
    handleClose: (cause) => end(isError(cause) ? cause : new Error("the peer closed the connection", { cause })),
  };
}
