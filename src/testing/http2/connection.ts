import process from "node:process";
import { now } from "../../lib/time.ts";
import * as ErrorCode from "../../transport/http2/error-code.ts";
import { ConnectionError, StreamFailure } from "../../transport/http2/failures.ts";
import type { HeaderFields } from "../../transport/http2/fields.ts";
import { createFieldsDecoder } from "../../transport/http2/fields-decoder.ts";
import { createFloodGuard } from "../../transport/http2/flood-guard.ts";
import { createFrameReader } from "../../transport/http2/frame-reader.ts";
import { createFrameWriter, preface } from "../../transport/http2/frame-writer.ts";
import { createEncoder, type PreparedFields, prepareFields } from "../../transport/http2/hpack/encoder.ts";
import { createOutgoing } from "../../transport/http2/outgoing.ts";
import * as Setting from "../../transport/http2/setting-id.ts";
import { initialSettings } from "../../transport/http2/settings.ts";
import type { RequestHandler } from "./exchange.ts";
import { createRequestReceiver, type IncomingRequest, type ServerStream } from "./requests.ts";
import { type ExchangeConnection, StreamExchange } from "./stream-exchange.ts";

/** The server side of an HTTP/2 connection (RFC 9113). The caller provides the byte transport. */
export interface ServerConnection {
  /** Processes received bytes. The connection may retain the chunk. */
  receive(chunk: Uint8Array): void;
  /** Signals that the socket is writable again. */
  onDrain(): void;
  /** Signals that the socket has closed. */
  onClose(): void;
}

export interface ServerConnectionOptions {
  /**
   * Writes bytes, and may retain them until `isFlushed()` is true. Returns `false` to pause writing until `onDrain()`
   * is called.
   */
  write(bytes: Uint8Array): boolean;
  /** Whether all written bytes have been flushed. */
  isFlushed(): boolean;
  /** Closes the connection after flushing. */
  end(): void;
  /** Closes the connection immediately. */
  destroy(): void;
  handler: RequestHandler;
  /** Frequently used response headers, which are encoded in advance and matched by array identity. */
  commonHeaders: readonly HeaderFields[];
}

const streamWindow = 1 << 20;
const connectionWindow = 1 << 24;
const maxHeaderBytes = 1 << 16;

export function createServerConnection(options: ServerConnectionOptions): ServerConnection {
  const settings = { ...initialSettings(), isClient: true };
  const guard = createFloodGuard(now);
  const encoder = createEncoder();
  const preparedHeaders = new Map<HeaderFields, PreparedFields>(
    options.commonHeaders.map((fields) => [fields, prepareFields(fields)]),
  );
  /** Number of preface bytes received. */
  let prefaceOffset = 0;
  let isClosed = false;

  const writer = createFrameWriter({
    ...options,
    schedule: scheduleNextTick,
    send(bytes) {
      if (!isClosed && !options.write(bytes)) {
        outgoing.setPaused(true);
      }
    },
  });
  const outgoing = createOutgoing<IncomingRequest>({
    writer,
    settings,
    onSent: guard.recordSent,
    // Unused, because this server never opens streams.
    firstStreamId: 2,
    encodeHead: () => new Uint8Array(0),
    onExhausted() {},
  });
  const connection: ExchangeConnection = {
    sendFields(stream, fields, end) {
      const prepared = preparedHeaders.get(fields);
      const block = prepared ? encoder.encodePrepared(prepared) : encoder.encode(fields);
      writer.headers(stream.id, block, end, settings.maxFrameSize);
      if (end) {
        closeStream(stream);
      }
    },
    pump: outgoing.pump,
    reset(stream) {
      writer.rstStream(stream.id, ErrorCode.cancel);
      closeStream(stream);
    },
    destroy() {
      options.destroy();
      // Do not wait for the socket's close event: later writes must be discarded.
      onClose();
    },
  };
  const requests = createRequestReceiver({
    writer,
    outgoing,
    settings,
    maxHeaderBytes,
    streamWindow,
    connectionWindow,
    countFrame: guard.count,
    onHeaderTableSize: encoder.setMaxTableSize,
    onSettings() {},
    onSettingsAck() {},
    // A client that sends GOAWAY still receives its pending responses.
    onGoaway() {},
    decodeFields: createFieldsDecoder(),
    onRequest(stream, body) {
      const exchange = new StreamExchange(connection, stream, body);
      stream.listener = exchange;
      options.handler(exchange);
    },
    onReset(stream, code) {
      if (code !== undefined) {
        writer.rstStream(stream.id, code);
      }
      abortStream(stream);
    },
  });
  const read = createFrameReader(requests.onFrame);

  writer.settings([
    [Setting.initialWindowSize, streamWindow],
    [Setting.maxHeaderListSize, maxHeaderBytes],
  ]);
  writer.windowUpdate(0, connectionWindow - 65_535);

  function closeStream(stream: ServerStream): void {
    stream.done = true;
    outgoing.remove(stream);
  }

  function abortStream(stream: ServerStream): void {
    closeStream(stream);
    stream.listener.onFailure(new StreamFailure("lost", "the client disconnected"));
  }

  /**
   * Checks the connection preface (RFC 9113 §3.4) and returns the bytes after it. A client that uses another protocol
   * still gets a response, so that a TLS client can detect that the server is plaintext.
   */
  function readPreface(chunk: Uint8Array): Uint8Array {
    let offset = 0;
    while (prefaceOffset < preface.length && offset < chunk.length) {
      if (chunk[offset++] !== preface.charCodeAt(prefaceOffset++)) {
        throw new ConnectionError(ErrorCode.protocolError, "invalid connection preface");
      }
    }
    return chunk.subarray(offset);
  }

  function onClose(): void {
    if (!isClosed) {
      isClosed = true;
      outgoing.clear().open.forEach(abortStream);
    }
  }

  return {
    receive(chunk) {
      if (isClosed) {
        return;
      }
      try {
        read(prefaceOffset < preface.length ? readPreface(chunk) : chunk);
      } catch (error) {
        const code = error instanceof ConnectionError ? error.code : ErrorCode.internalError;
        writer.goaway(code, requests.lastStreamId());
        writer.flush();
        options.end();
        onClose();
      }
    },
    onDrain: () => outgoing.setPaused(false),
    onClose,
  };
}

type NextTick = (callback: () => void) => void;

// Tests may fake nextTick, even before this module loads. Sinon's fake timers keep a reference to the original.
const { clock } = process.nextTick as { clock?: { _nextTick?: NextTick } };
const nextTick: NextTick = clock?._nextTick ?? process.nextTick;

/**
 * Runs a function after the pending microtasks, so that responses to requests that arrived together share one write.
 */
export function scheduleNextTick(callback: () => void): void {
  nextTick.call(process, callback);
}
