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
import * as Setting from "../../transport/http2/setting.ts";
import { initialSettings } from "../../transport/http2/settings.ts";
import type { RequestHandler } from "./exchange.ts";
import { createRequests, type IncomingRequest, type ServerStream } from "./requests.ts";
import { type ExchangeConnection, StreamExchange } from "./stream-exchange.ts";

/** The server side of an HTTP/2 connection (RFC 9113). The caller provides the byte transport. */
export interface ServerConnection {
  /** Processes received bytes. The connection may retain the chunk. */
  receive(chunk: Uint8Array): void;
  /** Signals that the socket is writable again. */
  drained(): void;
  /** Signals that the socket has closed. */
  ended(): void;
}

export interface ServerConnectionOptions {
  /**
   * Writes bytes, and may retain them until `isTaken()` is true. Returns `false` to pause writing until `drained()` is
   * called.
   */
  write(bytes: Uint8Array): boolean;
  /** Whether all written bytes have been flushed. */
  isTaken(): boolean;
  /** Closes the connection after flushing. */
  end(): void;
  /** Closes the connection immediately. */
  cut(): void;
  handler: RequestHandler;
  /** Frequently used response headers, which are encoded in advance and matched by array identity. */
  usual: readonly HeaderFields[];
}

const streamWindow = 1 << 20;
const connectionWindow = 1 << 24;
const maxHeaderBytes = 1 << 16;

export function createServerConnection(options: ServerConnectionOptions): ServerConnection {
  const settings = { ...initialSettings(), isClient: true };
  const guard = createFloodGuard(now);
  const encoder = createEncoder();
  const usual = new Map<HeaderFields, PreparedFields>(options.usual.map((fields) => [fields, prepareFields(fields)]));
  /** Number of preface bytes received. */
  let greeted = 0;
  let over = false;

  const writer = createFrameWriter({
    ...options,
    schedule: soon,
    send(bytes) {
      if (!over && !options.write(bytes)) {
        outgoing.hold(true);
      }
    },
  });
  const outgoing = createOutgoing<IncomingRequest>({
    writer,
    settings,
    onSent: guard.sent,
    // Unused, because this server never opens streams.
    firstStreamId: 2,
    encodeHead: () => new Uint8Array(0),
    onExhausted() {},
  });
  const way: ExchangeConnection = {
    sendFields(stream, fields, end) {
      const prepared = usual.get(fields);
      const block = prepared ? encoder.encodePrepared(prepared) : encoder.encode(fields);
      writer.headers(stream.id, block, end, settings.maxFrameSize);
      if (end) {
        forget(stream);
      }
    },
    pump: outgoing.pump,
    reset(stream) {
      writer.rstStream(stream.id, ErrorCode.cancel);
      forget(stream);
    },
    cut() {
      options.cut();
      // Do not wait for the socket's close event: later writes must be discarded.
      ended();
    },
  };
  const requests = createRequests({
    writer,
    outgoing,
    settings,
    maxHeaderBytes,
    streamWindow,
    connectionWindow,
    guard: guard.count,
    onHeaderTableSize: encoder.setMaxTableSize,
    onSettings() {},
    onSettingsAck() {},
    // A client that sends GOAWAY still receives its pending responses.
    onGoaway() {},
    decodeFields: createFieldsDecoder(),
    onRequest(stream, body) {
      const exchange = new StreamExchange(way, stream, body);
      stream.listener = exchange;
      options.handler(exchange);
    },
    onReset(stream, code) {
      if (code !== undefined) {
        writer.rstStream(stream.id, code);
      }
      lose(stream);
    },
  });
  const read = createFrameReader(requests.onFrame);

  writer.settings([
    [Setting.initialWindowSize, streamWindow],
    [Setting.maxHeaderListSize, maxHeaderBytes],
  ]);
  writer.windowUpdate(0, connectionWindow - 65_535);

  function forget(stream: ServerStream): void {
    stream.done = true;
    outgoing.leave(stream);
  }

  function lose(stream: ServerStream): void {
    forget(stream);
    stream.listener.onFailure(new StreamFailure("lost", "the client disconnected"));
  }

  /**
   * Checks the connection preface (RFC 9113 §3.4) and returns the bytes after it. A client that uses another protocol
   * still gets a response, so that a TLS client can detect that the server is plaintext.
   */
  function greet(chunk: Uint8Array): Uint8Array {
    let at = 0;
    while (greeted < preface.length && at < chunk.length) {
      if (chunk[at++] !== preface.charCodeAt(greeted++)) {
        throw new ConnectionError(ErrorCode.protocolError, "invalid connection preface");
      }
    }
    return chunk.subarray(at);
  }

  function ended(): void {
    if (!over) {
      over = true;
      outgoing.clear().open.forEach(lose);
    }
  }

  return {
    receive(chunk) {
      if (over) {
        return;
      }
      try {
        read(greeted < preface.length ? greet(chunk) : chunk);
      } catch (error) {
        const code = error instanceof ConnectionError ? error.code : ErrorCode.internalError;
        writer.goaway(code, requests.lastStreamId());
        writer.flush();
        options.end();
        ended();
      }
    },
    drained: () => outgoing.hold(false),
    ended,
  };
}

type NextTick = (work: () => void) => void;

// Tests may fake nextTick, even before this module loads. Sinon's fake timers keep a reference to the original.
const { clock } = process.nextTick as { clock?: { _nextTick?: NextTick } };
const nextTick: NextTick = clock?._nextTick ?? process.nextTick;

/**
 * Runs a function after the pending microtasks, so that responses to requests that arrived together share one write.
 */
export function soon(work: () => void): void {
  nextTick.call(process, work);
}
