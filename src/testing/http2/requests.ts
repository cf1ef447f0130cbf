import { concat, readUint32 } from "../../lib/bytes.ts";
import { type ControlOptions, checkFrameSize, createControlFrames } from "../../transport/http2/control-frames.ts";
import * as ErrorCode from "../../transport/http2/error-code.ts";
import { ConnectionError, StreamError } from "../../transport/http2/failures.ts";
import { checkFields, type HeaderFields } from "../../transport/http2/fields.ts";
import * as Flag from "../../transport/http2/flag.ts";
import type { OnFrame } from "../../transport/http2/frame-reader.ts";
import * as FrameType from "../../transport/http2/frame-type.ts";
import { contentEnd, contentStart, createHeaderBlocks } from "../../transport/http2/header-blocks.ts";
import type { Outgoing } from "../../transport/http2/outgoing.ts";
import { newStream, noopListener, type Stream } from "../../transport/http2/stream.ts";
import { maxBodyBytes } from "./exchange.ts";

/** A client-initiated stream. Its `head` holds the parts of the request received so far. */
export type ServerStream = Stream<IncomingRequest>;

export interface IncomingRequest {
  readonly fields: HeaderFields;
  readonly chunks: Uint8Array[];
  bytes: number;
  isComplete: boolean;
}

export interface RequestReceiverOptions extends ControlOptions {
  outgoing: Outgoing<IncomingRequest>;
  /** Decodes header blocks, in order of arrival. Throws {@link ConnectionError} or {@link StreamError}. */
  decodeFields(bytes: Uint8Array, from: number, end: number): HeaderFields;
  maxHeaderBytes: number;
  /** Initial flow-control window size of each stream, in bytes (RFC 9113 §6.9). */
  streamWindow: number;
  connectionWindow: number;
  /** Called when a request has been fully received. */
  onRequest(stream: ServerStream, body: Uint8Array): void;
  /**
   * Called when the client resets a stream or causes a stream error. For a stream error, `code` is the error code to
   * send in RST_STREAM.
   */
  onReset(stream: ServerStream, code?: number): void;
}

/** The receiving half of a server connection, which handles each frame type (RFC 9113 §6). */
export interface RequestReceiver {
  /** Handles a received frame. Throws {@link ConnectionError} on a connection-level protocol violation. */
  readonly onFrame: OnFrame;
  /** The highest stream ID that the client has opened. */
  lastStreamId(): number;
}

export function createRequestReceiver(options: RequestReceiverOptions): RequestReceiver {
  const { writer, outgoing, settings, countFrame, streamWindow, connectionWindow } = options;
  const control = createControlFrames(options, outgoing.applySettings);
  const blocks = createHeaderBlocks(options.maxHeaderBytes, onHeaderBlock);
  let hasReceivedSettings = false;
  let lastStreamId = 0;
  // Bytes received since the last connection-level WINDOW_UPDATE.
  let receivedBytes = 0;

  function finish(stream: ServerStream): void {
    const { chunks } = stream.head;
    stream.head.isComplete = true;
    options.onRequest(stream, chunks.length === 1 ? (chunks[0] as Uint8Array) : concat(chunks));
  }

  /** Throws unless the client has opened the stream. Client-initiated streams have odd IDs (RFC 9113 §5.1.1). */
  function assertNotIdle(streamId: number): void {
    if (streamId === 0 || streamId % 2 === 0 || streamId > lastStreamId) {
      throw new ConnectionError(ErrorCode.protocolError, `received a frame on idle stream ${streamId}`);
    }
  }

  function onHeaderBlock(streamId: number, endStream: boolean, bytes: Uint8Array, from: number, end: number): void {
    const isNew = streamId > lastStreamId;
    if (isNew) {
      lastStreamId = streamId;
    }
    assertNotIdle(streamId);
    // §4.3: header blocks must be decoded even for closed streams.
    const fields = options.decodeFields(bytes, from, end);
    if (isNew) {
      const head: IncomingRequest = { fields, chunks: [], bytes: 0, isComplete: false };
      const stream = newStream(head, [], noopListener);
      stream.id = streamId;
      stream.window = settings.initialWindowSize;
      stream.credit = streamWindow;
      outgoing.open.add(stream);
      checkRequest(fields);
      if (endStream) {
        finish(stream);
      }
      return;
    }
    const stream = outgoing.open.get(streamId);
    if (!stream) {
      countFrame();
      return;
    }
    // §8.1: a second header block contains trailers. gRPC requests do not use them, so they are only validated.
    if (!endStream || stream.head.isComplete) {
      throw new StreamError(ErrorCode.protocolError, "unexpected HEADERS frame after the request headers");
    }
    checkFields(fields, 0);
    finish(stream);
  }

  /** Handles a DATA frame (RFC 9113 §6.1). */
  function onData(flags: number, streamId: number, bytes: Uint8Array, start: number, length: number): void {
    const from = contentStart(flags, bytes, start, length);
    const to = contentEnd(flags, bytes, start, length);
    const end = (flags & Flag.endStream) !== 0;
    assertNotIdle(streamId);
    // §6.9.1: DATA on closed streams also counts against the connection window.
    receivedBytes += length;
    if (receivedBytes >= connectionWindow >> 1) {
      writer.windowUpdate(0, receivedBytes);
      receivedBytes = 0;
    }
    const stream = outgoing.open.get(streamId);
    if (!stream) {
      return;
    }
    const { head } = stream;
    stream.credit -= length;
    if (head.isComplete || stream.credit < 0) {
      const [code, message] = head.isComplete
        ? [ErrorCode.streamClosed, "received DATA after END_STREAM"]
        : [ErrorCode.flowControlError, "DATA exceeds the stream's flow-control window"];
      throw new StreamError(code, message);
    }
    if (from === to && !end) {
      countFrame();
    }
    if (to > from && head.bytes <= maxBodyBytes) {
      head.chunks.push(bytes.subarray(from, to));
      head.bytes += to - from;
    }
    if (end) {
      finish(stream);
    } else if (stream.credit <= streamWindow >> 1) {
      writer.windowUpdate(streamId, streamWindow - stream.credit);
      stream.credit = streamWindow;
    }
  }

  /** Handles a WINDOW_UPDATE frame (RFC 9113 §6.9). */
  function onWindowUpdate(streamId: number, bytes: Uint8Array, start: number, length: number): void {
    checkFrameSize(length === 4, "WINDOW_UPDATE");
    const increment = readUint32(bytes, start) & 0x7f_ff_ff_ff;
    const stream = outgoing.open.get(streamId);
    if (streamId !== 0) {
      assertNotIdle(streamId);
      if (!stream) {
        return;
      }
    }
    if (increment === 0) {
      const ErrorClass = stream ? StreamError : ConnectionError;
      throw new ErrorClass(ErrorCode.protocolError, "WINDOW_UPDATE increment must not be 0");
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
    // §3.4: the first frame is the client's SETTINGS.
    if (!hasReceivedSettings && (type !== FrameType.settings || flags & Flag.ack)) {
      throw new ConnectionError(ErrorCode.protocolError, "expected SETTINGS as the first frame");
    }
    hasReceivedSettings = true;
    // §6.10: only CONTINUATION frames may follow an incomplete header block.
    if (blocks.expectsContinuation() && type !== FrameType.continuation) {
      throw new ConnectionError(ErrorCode.protocolError, "expected CONTINUATION to complete the header block");
    }
    switch (type) {
      case FrameType.data:
        onData(flags, streamId, bytes, start, length);
        break;
      case FrameType.headers:
        blocks.headers(flags, streamId, bytes, start, length);
        break;
      case FrameType.continuation:
        blocks.continuation(flags, streamId, bytes, start, length);
        break;
      case FrameType.rstStream: {
        checkFrameSize(length === 4, "RST_STREAM");
        assertNotIdle(streamId);
        countFrame();
        const stream = outgoing.open.get(streamId);
        if (stream) {
          options.onReset(stream);
        }
        break;
      }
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
      case FrameType.pushPromise:
        throw new ConnectionError(ErrorCode.protocolError, "unexpected PUSH_PROMISE from a client");
      default:
        // §5.5, §5.3.2: unknown and PRIORITY frames are ignored.
        countFrame();
    }
  }

  return {
    lastStreamId: () => lastStreamId,
    onFrame(type, flags, streamId, bytes, start, length) {
      try {
        onFrame(type, flags, streamId, bytes, start, length);
      } catch (error) {
        if (!(error instanceof StreamError)) {
          throw error;
        }
        // §5.4.2: a stream error ends only that stream.
        const stream = outgoing.open.get(streamId);
        if (stream) {
          options.onReset(stream, error.code);
        } else {
          writer.rstStream(streamId, error.code);
        }
      }
    },
  };
}

/**
 * Validates request headers: `:method` and `:path` are required and must precede the regular headers (RFC 9113 §8.3.1).
 * Throws {@link StreamError}.
 */
function checkRequest(fields: HeaderFields): void {
  let missingCount = 2;
  let index = 0;
  for (; fields[index]?.startsWith(":"); index += 2) {
    missingCount -= fields[index] === ":method" || fields[index] === ":path" ? 1 : 0;
  }
  if (missingCount !== 0) {
    throw new StreamError(ErrorCode.protocolError, "request is missing the :method or :path pseudo-header");
  }
  checkFields(fields, index);
}
