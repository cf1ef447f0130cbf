import { defaultWindow, maxStreamId, maxWindow } from "./constants.ts";
import * as ErrorCode from "./error-code.ts";
import { ConnectionError, StreamError } from "./failures.ts";
import type { FrameWriter } from "./frame-writer.ts";
import { createOpenStreams, type OpenStreams } from "./open-streams.ts";
import type { PeerSettings } from "./settings.ts";
import type { Stream } from "./stream.ts";

/** The sending half of a connection, which tracks open streams and applies flow control. */
export interface Outgoing<Head> {
  readonly open: OpenStreams<Stream<Head>>;
  /** Streams that are queued because of the peer's concurrency limit (§5.1.2). */
  readonly waiting: Set<Stream<Head>>;
  /** Starts a stream, or queues it if the peer's limit on concurrent streams has been reached. */
  begin(stream: Stream<Head>): void;
  /** Sends as much of a stream's pending data as flow control allows. */
  pump(stream: Stream<Head>): void;
  /** Discards the pending data of a stream without closing the stream. */
  drop(stream: Stream<Head>): void;
  /** Removes a closed stream, so that a queued one can start. */
  leave(stream: Stream<Head>): void;
  /** Increases the window of a stream, or of the connection if `stream` is undefined (§6.9). Throws on overflow. */
  widen(stream: Stream<Head> | undefined, increment: number): void;
  /** Applies changed peer settings: adjusts all stream windows (§6.9.2) and starts queued streams (§6.5.2). */
  adjust(windowChange: number): void;
  /** Pauses or resumes sending for socket backpressure. */
  hold(on: boolean): void;
  /** Removes and returns all streams when the connection ends. */
  clear(): { waiting: Stream<Head>[]; open: Stream<Head>[] };
  /** Returns an upper bound on the number of sent bytes that the peer has not yet read (§6.9). */
  untaken(): number;
  /** The ID of the next stream. All lower IDs have been used. */
  nextId(): number;
}

export interface OutgoingOptions<Head> {
  writer: FrameWriter;
  settings: PeerSettings;
  /** Encodes the header block of a request. Called in the order in which requests are sent, as HPACK requires. */
  encodeHead(head: Head): Uint8Array;
  /** Called for each request frame that is sent. */
  onSent(): void;
  /** Called when stream IDs are exhausted (§5.1.1). */
  onExhausted(): void;
  /** The ID of the first stream. */
  firstStreamId: number;
}

export function createOutgoing<Head>(options: OutgoingOptions<Head>): Outgoing<Head> {
  const { writer, settings, encodeHead, onSent, onExhausted } = options;
  const open = createOpenStreams<Stream<Head>>();
  const waiting = new Set<Stream<Head>>();
  // Streams that are blocked only by the connection. Streams whose own window is exhausted are excluded. Otherwise, a
  // peer could force a scan of all streams with each one-byte update of the connection window.
  const blocked = new Set<Stream<Head>>();
  let window = defaultWindow;
  let widest = window;
  let held = false;
  let nextId = options.firstStreamId;

  function start(stream: Stream<Head>): void {
    stream.id = nextId;
    stream.window = settings.initialWindowSize;
    nextId += 2;
    open.add(stream);
    const onlyHead = stream.ending && stream.outgoing.length === 0;
    writer.headers(stream.id, encodeHead(stream.head), onlyHead, settings.maxFrameSize);
    onSent();
    stream.sentEnd = onlyHead;
    pump(stream);
    if (nextId > maxStreamId) {
      onExhausted();
    }
  }

  function startWaiting(): void {
    for (const stream of waiting) {
      if (open.size() >= settings.maxConcurrentStreams || nextId > maxStreamId) {
        return;
      }
      waiting.delete(stream);
      start(stream);
      stream.listener.onStart?.();
    }
  }

  function pump(stream: Stream<Head>): void {
    const { outgoing } = stream;
    blocked.delete(stream);
    while (!stream.sentEnd && stream.id !== 0 && !stream.done) {
      const piece = outgoing[0];
      if (!piece) {
        if (stream.ending) {
          writer.data(stream.id, nothing, 0, 0, true);
          stream.sentEnd = true;
        }
        return;
      }
      const left = piece.length - stream.sent;
      if (held || window <= 0 || stream.window <= 0) {
        if (stream.window > 0) {
          blocked.add(stream);
        }
        return;
      }
      const length = Math.min(left, stream.window, window, settings.maxFrameSize);
      const end = stream.ending && length === left && outgoing.length === 1;
      writer.data(stream.id, piece, stream.sent, length, end);
      onSent();
      stream.sent += length;
      stream.window -= length;
      window -= length;
      stream.sentEnd = end;
      if (length === left) {
        outgoing.shift();
        stream.sent = 0;
        if (outgoing.length === 0) {
          stream.listener.onDrain?.();
        }
      }
    }
  }

  function pumpBlocked(): void {
    for (const stream of blocked) {
      if (held || window <= 0) {
        return;
      }
      // If the connection blocks the stream again, the stream moves to the end of the queue.
      pump(stream);
    }
  }

  return {
    open,
    waiting,
    begin(stream) {
      if (open.size() >= settings.maxConcurrentStreams) {
        waiting.add(stream);
      } else {
        start(stream);
      }
    },
    pump,
    drop(stream) {
      blocked.delete(stream);
      stream.outgoing.length = 0;
    },
    leave(stream) {
      blocked.delete(stream);
      open.delete(stream.id);
      if (waiting.size > 0) {
        waiting.delete(stream);
        startWaiting();
      }
    },
    widen(stream, increment) {
      if (stream) {
        if (stream.window + increment > maxWindow) {
          throw new StreamError(ErrorCode.flowControlError, "flow-control window exceeds 2^31-1");
        }
        stream.window += increment;
        pump(stream);
        return;
      }
      if (window + increment > maxWindow) {
        throw new ConnectionError(ErrorCode.flowControlError, "flow-control window exceeds 2^31-1");
      }
      window += increment;
      widest = Math.max(widest, window);
      pumpBlocked();
    },
    adjust(windowChange) {
      for (const stream of open.all()) {
        stream.window += windowChange;
        if (stream.window > maxWindow) {
          throw new ConnectionError(ErrorCode.flowControlError, "flow-control window exceeds 2^31-1");
        }
        pump(stream);
      }
      startWaiting();
    },
    hold(on) {
      held = on;
      if (!on) {
        pumpBlocked();
      }
    },
    clear() {
      const streams = { waiting: [...waiting], open: open.all() };
      waiting.clear();
      open.clear();
      blocked.clear();
      return streams;
    },
    untaken: () => widest - window,
    nextId: () => nextId,
  };
}

const nothing = new Uint8Array(0);
