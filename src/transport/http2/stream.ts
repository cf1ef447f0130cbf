import type { StreamFailure } from "./failures.ts";
import type { HeaderFields } from "./fields.ts";
import type { Marker } from "./markers.ts";

/** Receives the events of a stream in order. No events follow the end or a failure. */
export interface Http2StreamListener {
  /**
   * Called with the response headers, then with the trailers. Interim (1xx) responses are skipped. `end` is the
   * END_STREAM flag.
   */
  onHeaders(fields: HeaderFields, end: boolean): void;
  /** Called with body bytes, which the listener may retain. They count against the stream's window until consumed. */
  onData(bytes: Uint8Array, end: boolean): void;
  /** Called when a queued stream starts. */
  onStart?(): void;
  /** Called when all data passed to {@link Http2Connection.write} has been sent. */
  onDrain?(): void;
  onFailure(failure: StreamFailure): void;
}

/** A request and its response (RFC 9113 §5). Only the connection may modify its members. */
export interface Stream<Head> {
  /** The stream ID, or 0 while the stream is queued. */
  id: number;
  readonly head: Head;
  listener: Http2StreamListener;
  /**
   * The chunks that are waiting to be sent. `sent` is the number of bytes of the first chunk that have already been
   * sent.
   */
  readonly outgoing: Uint8Array[];
  sent: number;
  /** Whether the request body is complete, so that nothing more is added to `outgoing`. */
  ending: boolean;
  /** Whether END_STREAM has been sent. */
  sentEnd: boolean;
  /** Whether the response headers have arrived. If so, the next header block holds the trailers. */
  gotHeaders: boolean;
  /** The send window, which can be negative (§6.9.1). */
  window: number;
  /**
   * The remaining receive window, in bytes. `consumed` is the number of bytes consumed since the last WINDOW_UPDATE.
   */
  credit: number;
  consumed: number;
  /** Set if the stream is paced. Streams of one flow are sent in order, and flows take turns. */
  flow: object | undefined;
  /** The position after the last paced byte that the stream has sent, and the latest checkpoint at that time. */
  position: number;
  checkpoint: Marker | undefined;
  /** Whether the stream has completed, failed or been canceled. */
  done: boolean;
}

export function newStream<Head>(head: Head, outgoing: Uint8Array[], listener: Http2StreamListener): Stream<Head> {
  return {
    id: 0,
    head,
    listener,
    outgoing,
    sent: 0,
    ending: false,
    sentEnd: false,
    gotHeaders: false,
    window: 0,
    credit: 0,
    consumed: 0,
    flow: undefined,
    position: 0,
    checkpoint: undefined,
    done: false,
  };
}

/** A no-op listener for canceled streams. */
export const noopListener: Http2StreamListener = { onHeaders() {}, onData() {}, onFailure() {} };
