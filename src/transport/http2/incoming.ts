import { readUint32 } from "../../lib/bytes.ts";
import type { CanceledStreams, LateFrameKind } from "./canceled-streams.ts";
import { type ControlOptions, checkFrameSize, createControlFrames } from "./control-frames.ts";
import * as ErrorCode from "./error-code.ts";
import { ConnectionError, StreamError, StreamFailure } from "./failures.ts";
import { checkFields, type HeaderFields, statusOf } from "./fields.ts";
import * as Flag from "./flag.ts";
import type { OnFrame } from "./frame-reader.ts";
import * as FrameType from "./frame-type.ts";
import { contentEnd, contentStart, createHeaderBlocks } from "./header-blocks.ts";
import type { Outgoing } from "./outgoing.ts";
import type { Stream } from "./stream.ts";

export interface IncomingOptions<Head> extends ControlOptions {
  outgoing: Outgoing<Head>;
  /**
   * Decodes a header block. HPACK requires that every block is decoded, in order of arrival. Throws a
   * {@link ConnectionError} or a {@link StreamError}.
   */
  decodeFields(bytes: Uint8Array, from: number, end: number): HeaderFields;
  maxHeaderBytes: number;
  /** Receive window of the connection, in bytes (§6.9). */
  connectionWindow: number;
  /** Tracks the streams that the client has reset. */
  canceledStreams: CanceledStreams;
  /** Called for padding, which counts against the window but is not passed to the listener. */
  onPadding(stream: Stream<Head>, bytes: number): void;
  /** Called when the response is complete. */
  onEnd(stream: Stream<Head>): void;
  /** Called to remove a failed stream and notify its listener. If `code` is set, RST_STREAM must also be sent. */
  onFailure(stream: Stream<Head>, failure: StreamFailure, code?: number): void;
}

/**
 * Creates the handler for the incoming frames of a connection (§6). The handler throws a {@link ConnectionError} on a
 * connection-level protocol violation.
 */
export function createIncoming<Head>(options: IncomingOptions<Head>): OnFrame {
  const { writer, outgoing, countFrame, canceledStreams, connectionWindow } = options;
  const control = createControlFrames(options, outgoing.applySettings);
  const blocks = createHeaderBlocks(options.maxHeaderBytes, onHeaderBlock);
  let hasReceivedSettings = false;
  // Bytes received since the last connection-level WINDOW_UPDATE.
  let received = 0;
  // Identical blocks may decode to the same array, which does not need to be validated again.
  let lastHeader: HeaderFields | undefined;
  let lastTrailer: HeaderFields | undefined;

  /** Handles a frame on a stream that we reset or that has ended. */
  function onLateFrame(streamId: number, kind: LateFrameKind): void {
    if (kind === "never") {
      throw new ConnectionError(ErrorCode.streamClosed, `unexpected frame on closed stream ${streamId}`);
    }
    if (kind === "surplus") {
      countFrame();
    }
  }

  /** Throws if the stream was never opened. Only the client opens streams, with odd IDs (§5.1, §5.1.1). */
  function checkNotIdle(streamId: number): void {
    if (streamId === 0 || streamId % 2 === 0 || streamId >= outgoing.nextId()) {
      throw new ConnectionError(
        ErrorCode.protocolError,
        `unexpected frame on stream ${streamId}, which was never opened`,
      );
    }
  }

  /** Handles a DATA frame (§6.1). */
  function onData(flags: number, streamId: number, bytes: Uint8Array, start: number, length: number): void {
    const end = (flags & Flag.endStream) !== 0;
    const from = contentStart(flags, bytes, start, length);
    const to = contentEnd(flags, bytes, start, length);
    checkNotIdle(streamId);
    // §6.9.1: DATA on closed streams also counts against the connection window. Connection credit is released without
    // waiting for the reader, so that a slow reader cannot block other streams. The stream window already limits the
    // amount of unread data.
    received += length;
    if (received >= connectionWindow >> 1) {
      writer.windowUpdate(0, received);
      received = 0;
    }
    const stream = outgoing.open.get(streamId);
    if (!stream) {
      onLateFrame(streamId, canceledStreams.classifyData(streamId, length, end));
      return;
    }
    if (!stream.gotHeaders) {
      throw new StreamError(ErrorCode.protocolError, "received DATA before HEADERS");
    }
    stream.credit -= length;
    if (stream.credit < 0) {
      throw new StreamError(ErrorCode.flowControlError, "DATA exceeds the flow-control window");
    }
    if (from === to && !end) {
      countFrame();
    }
    if (end) {
      options.onEnd(stream);
    } else if (to - from < length) {
      options.onPadding(stream, length - (to - from));
    }
    if (to > from || end) {
      stream.listener.onData(bytes.subarray(from, to), end);
    }
  }

  function onHeaderBlock(streamId: number, endStream: boolean, bytes: Uint8Array, from: number, end: number): void {
    const stream = outgoing.open.get(streamId);
    if (!stream) {
      onLateFrame(streamId, canceledStreams.classifyHeaders(streamId, endStream));
    }
    // §4.3: decode blocks of closed streams too, to keep the HPACK state in sync.
    const fields = options.decodeFields(bytes, from, end);
    if (!stream) {
      return;
    }
    if (stream.gotHeaders) {
      if (!endStream) {
        throw new StreamError(ErrorCode.protocolError, "received trailers without END_STREAM");
      }
      if (fields !== lastTrailer) {
        checkFields(fields, 0);
        lastTrailer = fields;
      }
    } else {
      if (fields !== lastHeader) {
        const status = statusOf(fields);
        if (status < 200) {
          onInterim(status, endStream);
          return;
        }
        lastHeader = fields;
      }
      stream.gotHeaders = true;
    }
    if (endStream) {
      options.onEnd(stream);
    }
    stream.listener.onHeaders(fields, endStream);
  }

  /** Validates and skips an interim (1xx) response (§8.1). HTTP/2 does not allow status 101 (§8.6). */
  function onInterim(status: number, endStream: boolean): void {
    if (endStream || status === 101) {
      throw new StreamError(ErrorCode.protocolError, `invalid interim response with status ${status}`);
    }
    countFrame();
  }

  /** Handles a RST_STREAM frame (§6.4). */
  function onReset(streamId: number, bytes: Uint8Array, start: number, length: number): void {
    checkFrameSize(length === 4, "RST_STREAM");
    checkNotIdle(streamId);
    const code = readUint32(bytes, start);
    const stream = outgoing.open.get(streamId);
    if (!stream) {
      countFrame();
      canceledStreams.reset(streamId);
      return;
    }
    // §8.7: REFUSED_STREAM means that nothing was processed, which cannot be true if the server has sent headers.
    const kind = code === ErrorCode.refusedStream && !stream.gotHeaders ? "refused" : "reset";
    options.onFailure(stream, new StreamFailure(kind, "the peer reset the stream", { code }));
  }

  /** Handles a WINDOW_UPDATE frame (§6.9). */
  function onWindowUpdate(streamId: number, bytes: Uint8Array, start: number, length: number): void {
    checkFrameSize(length === 4, "WINDOW_UPDATE");
    const increment = readUint32(bytes, start) & 0x7f_ff_ff_ff;
    if (streamId === 0) {
      if (increment === 0) {
        throw new ConnectionError(ErrorCode.protocolError, "WINDOW_UPDATE increment must not be 0");
      }
      outgoing.increaseWindow(undefined, increment);
      return;
    }
    checkNotIdle(streamId);
    const stream = outgoing.open.get(streamId);
    if (!stream) {
      countFrame();
      return;
    }
    if (increment === 0) {
      throw new StreamError(ErrorCode.protocolError, "WINDOW_UPDATE increment must not be 0");
    }
    outgoing.increaseWindow(stream, increment);
  }

  function onFrame(
    type: number,
    flags: number,
    streamId: number,
    bytes: Uint8Array,
    start: number,
    length: number,
  ): void {
    // §3.4: the first frame is the peer's SETTINGS.
    if (!hasReceivedSettings && (type !== FrameType.settings || flags & Flag.ack)) {
      throw new ConnectionError(ErrorCode.protocolError, "expected SETTINGS as the first frame");
    }
    hasReceivedSettings = true;
    // §6.10: no other frame may interrupt a header block.
    if (blocks.expectsContinuation() && type !== FrameType.continuation) {
      throw new ConnectionError(ErrorCode.protocolError, "incomplete header block: expected a CONTINUATION frame");
    }
    switch (type) {
      case FrameType.data:
        onData(flags, streamId, bytes, start, length);
        break;
      case FrameType.headers:
        checkNotIdle(streamId);
        blocks.headers(flags, streamId, bytes, start, length);
        break;
      case FrameType.continuation:
        blocks.continuation(flags, streamId, bytes, start, length);
        break;
      case FrameType.rstStream:
        onReset(streamId, bytes, start, length);
        break;
      case FrameType.settings:
        control.settings(flags, streamId, bytes, start, length);
        break;
      case FrameType.windowUpdate:
        onWindowUpdate(streamId, bytes, start, length);
        break;
      case FrameType.ping:
        control.ping(flags, streamId, bytes, start, length);
        break;
      case FrameType.goaway:
        control.goaway(streamId, bytes, start, length);
        break;
      case FrameType.priority:
        // §5.3.2, §6.3: PRIORITY frames are validated and then ignored.
        if (streamId === 0) {
          throw new ConnectionError(ErrorCode.protocolError, "unexpected PRIORITY frame on stream 0");
        }
        checkFrameSize(length === 5, "PRIORITY");
        countFrame();
        break;
      case FrameType.pushPromise:
        // §8.4: our SETTINGS disable push.
        throw new ConnectionError(ErrorCode.protocolError, "unexpected PUSH_PROMISE frame");
      default:
        // §5.5: unknown frame types are ignored.
        countFrame();
    }
  }

  return (type, flags, streamId, bytes, start, length) => {
    try {
      onFrame(type, flags, streamId, bytes, start, length);
    } catch (error) {
      // An oversized header block ends the connection, but its own call must learn that it was the cause.
      const isOversized =
        type === FrameType.continuation && error instanceof ConnectionError && error.code === ErrorCode.enhanceYourCalm;
      if (!(error instanceof StreamError || isOversized)) {
        throw error;
      }
      // §5.4.2: a stream error ends only that stream. Errors on streams that we already reset are ignored.
      const stream = outgoing.open.get(streamId);
      if (stream) {
        options.onFailure(stream, new StreamFailure("malformed", error.message, { code: error.code }), error.code);
      }
      if (isOversized) {
        throw error;
      }
    }
  };
}
