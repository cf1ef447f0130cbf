import { createFairQueue, type FairQueue } from "../../lib/fair-queue.ts";
import { defaultWindow, maxStreamId, maxWindow } from "./constants.ts";
import * as ErrorCode from "./error-code.ts";
import { ConnectionError, StreamError } from "./failures.ts";
import type { FrameWriter } from "./frame-writer.ts";
import { createOpenStreams, type OpenStreams } from "./open-streams.ts";
import type { Pacer } from "./pacer.ts";
import type { PeerSettings } from "./settings.ts";
import type { Stream } from "./stream.ts";

/** The sending half of a connection, which tracks open streams and applies flow control. */
export interface Outgoing<Head> {
  readonly open: OpenStreams<Stream<Head>>;
  /** Paced streams that are waiting for their turn to start or to send more data. */
  readonly backlog: Pick<FairQueue<Stream<Head>>, "has">;
  /** Returns the streams that have not started. */
  unstarted(): Stream<Head>[];
  /** Number of streams that have not started. */
  unstartedCount(): number;
  /** Whether the peer's concurrency limit allows another stream. */
  hasSlot(): boolean;
  /** Sends as much of the backlog as the send window and flow control allow. */
  sendBacklog(): void;
  /** Starts a stream, or queues it if the peer's limit on concurrent streams or the send window has been reached. */
  begin(stream: Stream<Head>): void;
  /** Sends as much of a stream's pending data as flow control allows. */
  pump(stream: Stream<Head>): void;
  /** Discards the pending data of a stream without closing the stream. */
  drop(stream: Stream<Head>): void;
  /** Removes a closed stream, so that a queued one can start. */
  remove(stream: Stream<Head>): void;
  /** Increases the window of a stream, or of the connection if `stream` is undefined (§6.9). Throws on overflow. */
  increaseWindow(stream: Stream<Head> | undefined, increment: number): void;
  /** Applies changed peer settings: adjusts all stream windows (§6.9.2) and starts queued streams (§6.5.2). */
  applySettings(windowChange: number): void;
  /** Pauses or resumes sending for socket backpressure. */
  setPaused(paused: boolean): void;
  /** Removes and returns all streams when the connection ends. */
  clear(): { waiting: Stream<Head>[]; open: Stream<Head>[] };
  /** Returns an upper bound on the number of sent bytes that the peer has not yet read (§6.9). */
  unreadBytes(): number;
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
  /** Tracks paced bytes. Required if streams have a `flow`. */
  pacer?: Pacer;
  /** The ID of the first stream. */
  firstStreamId: number;
}

/** Paced requests take turns frame by frame, and a frame may exceed the send window. */
const maxPacedFrameBytes = 16_384;

export function createOutgoing<Head>(options: OutgoingOptions<Head>): Outgoing<Head> {
  const { writer, settings, encodeHead, onSent, onExhausted } = options;
  const pacer = options.pacer as Pacer;
  const open = createOpenStreams<Stream<Head>>();
  // Unpaced streams that are queued because of the peer's concurrency limit (§5.1.2).
  const waiting = new Set<Stream<Head>>();
  // Streams that are blocked only by the connection. Streams whose own window is exhausted are excluded. Otherwise, a
  // peer could force a scan of all streams with each one-byte update of the connection window.
  const blocked = new Set<Stream<Head>>();
  const backlog = createFairQueue<Stream<Head>>();
  // The streams in the backlog that have started.
  const partlySent = new Set<Stream<Head>>();
  let window = defaultWindow;
  let peakWindow: number | undefined;
  let isPaused = false;
  let nextId = options.firstStreamId;

  const hasSlot = () => open.size() < settings.maxConcurrentStreams && nextId <= maxStreamId;
  const maySendPaced = ({ id }: Stream<Head>) => !isPaused && window > 0 && pacer.maySend(id !== 0);
  const unreadBytes = () => (peakWindow ?? defaultWindow) - window;

  function start(stream: Stream<Head>): void {
    stream.id = nextId;
    stream.window = settings.initialWindowSize;
    nextId += 2;
    open.add(stream);
    const isHeadersOnly = stream.ending && stream.outgoing.length === 0;
    const block = encodeHead(stream.head);
    writer.headers(stream.id, block, isHeadersOnly, settings.maxFrameSize);
    onSent();
    stream.sentEnd = isHeadersOnly;
    pump(stream);
    if (nextId > maxStreamId) {
      onExhausted();
    }
  }

  function startWaiting(): void {
    for (const stream of waiting) {
      if (!hasSlot()) {
        return;
      }
      waiting.delete(stream);
      start(stream);
      stream.listener.onStart?.();
    }
  }

  function pump(stream: Stream<Head>): void {
    if (stream.flow) {
      pumpPaced(stream, stream.flow);
      return;
    }
    blocked.delete(stream);
    while (!stream.sentEnd && stream.id !== 0 && !stream.done) {
      if (stream.outgoing.length === 0) {
        if (stream.ending) {
          writer.data(stream.id, emptyBytes, 0, 0, true);
          stream.sentEnd = true;
        }
        return;
      }
      if (isPaused || window <= 0 || stream.window <= 0) {
        if (stream.window > 0) {
          blocked.add(stream);
        }
        return;
      }
      sendFrame(stream, settings.maxFrameSize);
    }
  }

  /** Sends the next DATA frame of a stream. Returns its length. */
  function sendFrame(stream: Stream<Head>, maxBytes: number): number {
    const { outgoing } = stream;
    const chunk = outgoing[0] as Uint8Array;
    const remaining = chunk.length - stream.sent;
    const length = Math.min(remaining, stream.window, window, maxBytes);
    const end = stream.ending && length === remaining && outgoing.length === 1;
    writer.data(stream.id, chunk, stream.sent, length, end);
    onSent();
    stream.sent += length;
    stream.window -= length;
    window -= length;
    stream.sentEnd = end;
    if (stream.flow) {
      pacer.recordWrite(length, end || stream.window <= 0);
      stream.position = pacer.position();
      stream.checkpoint = pacer.checkpoint();
    }
    if (length === remaining) {
      outgoing.shift();
      stream.sent = 0;
      if (outgoing.length === 0) {
        stream.listener.onDrain?.();
      }
    }
    return length;
  }

  const hasPacedData = (stream: Stream<Head>) => stream.outgoing.length > 0 && stream.window > 0;

  /** Sends a started, paced stream directly if nothing is ahead of it, and adds the rest to the backlog. */
  function pumpPaced(stream: Stream<Head>, flow: object): void {
    while (backlog.size() === 0 && hasPacedData(stream) && maySendPaced(stream)) {
      sendFrame(stream, maxPacedFrameBytes);
    }
    if (hasPacedData(stream) && !backlog.has(flow, stream)) {
      // A stream that was stopped by its own window has given up its place, and must not queue behind its flow again.
      stream.flow = backlog.size() === 0 ? flow : stream;
      backlog.add(stream.flow, stream);
      partlySent.add(stream);
    }
  }

  /** Returns the stream whose turn it is. If that one cannot start, a stream that has started may still continue. */
  function nextPaced(): Stream<Head> | undefined {
    const next = backlog.peek() as Stream<Head>;
    if ((next.id !== 0 || hasSlot()) && maySendPaced(next)) {
      return next;
    }
    const started = partlySent.values().next().value;
    return started && maySendPaced(started) ? started : undefined;
  }

  function sendBacklog(): void {
    while (backlog.size() > 0) {
      const stream = nextPaced();
      if (!stream) {
        return;
      }
      if (stream.id === 0) {
        partlySent.add(stream);
        start(stream);
        stream.listener.onStart?.();
      }
      if (!stream.done && hasPacedData(stream)) {
        backlog.charge(stream.flow as object, sendFrame(stream, maxPacedFrameBytes));
      }
      if (!hasPacedData(stream)) {
        leaveBacklog(stream);
      }
    }
  }

  function leaveBacklog(stream: Stream<Head>): void {
    if (stream.flow && backlog.delete(stream.flow, stream)) {
      partlySent.delete(stream);
    }
  }

  function pumpBlocked(): void {
    for (const stream of blocked) {
      if (isPaused || window <= 0) {
        return;
      }
      // If the connection blocks the stream again, the stream moves to the end of the queue.
      pump(stream);
    }
    sendBacklog();
  }

  const unstarted = () => [...waiting, ...backlog.toArray().filter(({ id }) => id === 0)];

  return {
    open,
    backlog,
    unstarted,
    unstartedCount: () => waiting.size + backlog.size() - partlySent.size,
    hasSlot,
    sendBacklog,
    begin(stream) {
      if (stream.flow && !(backlog.size() === 0 && hasSlot() && maySendPaced(stream))) {
        backlog.add(stream.flow, stream);
      } else if (open.size() >= settings.maxConcurrentStreams) {
        waiting.add(stream);
      } else {
        start(stream);
      }
    },
    pump,
    drop(stream) {
      blocked.delete(stream);
      leaveBacklog(stream);
      stream.outgoing.length = 0;
    },
    remove(stream) {
      blocked.delete(stream);
      leaveBacklog(stream);
      open.delete(stream.id);
      if (waiting.size > 0) {
        waiting.delete(stream);
        startWaiting();
      }
      sendBacklog();
    },
    increaseWindow(stream, increment) {
      if (stream) {
        if (stream.window + increment > maxWindow) {
          throw new StreamError(ErrorCode.flowControlError, "flow-control window exceeds 2^31-1");
        }
        if (stream.flow) {
          pacer.recordProgress();
        }
        stream.window += increment;
        pump(stream);
        sendBacklog();
        return;
      }
      if (window + increment > maxWindow) {
        throw new ConnectionError(ErrorCode.flowControlError, "flow-control window exceeds 2^31-1");
      }
      window += increment;
      // The first update usually enlarges the window, and says nothing about the bytes that were sent before it.
      peakWindow = Math.max(peakWindow ?? defaultWindow + increment, window);
      options.pacer?.confirm(pacer.position() - unreadBytes());
      pumpBlocked();
    },
    applySettings(windowChange) {
      for (const stream of open.toArray()) {
        stream.window += windowChange;
        if (stream.window > maxWindow) {
          throw new ConnectionError(ErrorCode.flowControlError, "flow-control window exceeds 2^31-1");
        }
        pump(stream);
      }
      startWaiting();
      sendBacklog();
    },
    setPaused(paused) {
      isPaused = paused;
      if (!paused) {
        pumpBlocked();
      }
    },
    clear() {
      const streams = { waiting: unstarted(), open: open.toArray() };
      backlog.toArray().forEach(leaveBacklog);
      waiting.clear();
      open.clear();
      blocked.clear();
      return streams;
    },
    unreadBytes,
    nextId: () => nextId,
  };
}

const emptyBytes = new Uint8Array(0);
