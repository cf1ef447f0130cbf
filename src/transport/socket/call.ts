import type { Metadata } from "../broker-transport.ts";
import { CallFailure } from "../call-failure.ts";
import type { ByteStream } from "../dial/byte-stream.ts";
import { callFields } from "../grpc/request-header.ts";
import type { Http2Connection } from "../http2/connection.ts";
import type { StreamFailure } from "../http2/failures.ts";
import type { HeaderFields } from "../http2/fields.ts";
import { type PreparedFields, prepareFields } from "../http2/hpack/encoder.ts";
import type { Http2StreamListener, Stream } from "../http2/stream.ts";

/** What a request begins with: what all of a kind have, and what this one adds. */
export interface RequestHead {
  readonly prepared: PreparedFields;
  readonly rest: HeaderFields;
}

/** Gives the head of a call: the same object for calls in a row that are alike. */
export function requestHeads(
  url: string,
): (path: string, header: Metadata, timeoutMs: number | undefined) => RequestHead {
  let last: [path?: string, header?: Metadata, timeoutMs?: number | undefined] = [];
  let head: RequestHead;
  return (path, header, timeoutMs) => {
    if (last[0] !== path || last[1] !== header || last[2] !== timeoutMs) {
      last = [path, header, timeoutMs];
      head = { prepared: prepareFields(callFields(url, path, header, timeoutMs)), rest: [] };
    }
    return head;
  };
}

/** A connection with its socket. */
export interface Peer {
  readonly connection: Http2Connection<RequestHead>;
  readonly socket: ByteStream;
  /** Calls on it whose callers do not wait: streams that are open, and silent for as long as the broker likes. */
  resting: number;
  /** There may be a call more on it, or less: idle connections keep no process alive, those with calls do. */
  updateRef(): void;
  /** See `BrokerTransport`. */
  silentMs(): number;
  /** What a stream's failure is to its caller. */
  told(failure: StreamFailure): CallFailure;
}

/** The connection to one broker: opened by the first call, and again when it is lost or the broker wants another one. */
export interface SocketSession {
  /** A connection that takes calls, or why there will be none. */
  take(): Peer | CallFailure;
  /** See `BrokerTransport`. */
  silentMs(): number;
  /** Ends the connection and every call on it. */
  close(): void;
}

/** Calls that a broker did not begin with are made again on another connection, so many times. */
const maxAttempts = 4;

/** A request and its response. Each kind of call is a subclass, so that a call is one object. */
export abstract class SocketCall implements Http2StreamListener {
  protected peer: Peer | undefined;
  protected stream: Stream<RequestHead> | undefined;
  readonly #session: SocketSession;
  readonly #head: RequestHead;
  /** For as long as it may be sent again. A body that comes piece by piece may be in part on its way already. */
  #body: Uint8Array | undefined;
  #attempts = 0;
  #isOver = false;

  /** `body`: `undefined` where it comes piece by piece. */
  constructor(session: SocketSession, head: RequestHead, body: Uint8Array | undefined) {
    this.#session = session;
    this.#head = head;
    this.#body = body;
  }

  protected abstract gotHeaders(fields: HeaderFields, end: boolean): void;
  protected abstract gotData(bytes: Uint8Array, end: boolean): void;
  protected abstract failed(failure: CallFailure): void;

  begin(): this {
    const peer = this.#session.take();
    if (peer instanceof CallFailure) {
      this.failed(peer);
    } else {
      this.peer = peer;
      this.stream = peer.connection.request(this.#head, this.#body, !this.#body, this);
      peer.updateRef();
    }
    return this;
  }

  onHeaders(fields: HeaderFields, end: boolean): void {
    this.#body = undefined;
    this.#isOver = end;
    this.gotHeaders(fields, end);
    // After it was told: the listener may make the next call.
    if (end) {
      this.peer?.updateRef();
    }
  }

  onData(bytes: Uint8Array, end: boolean): void {
    this.#isOver = end;
    this.gotData(bytes, end);
    if (end) {
      this.peer?.updateRef();
    }
  }

  onFailure(failure: StreamFailure): void {
    const told = (this.peer as Peer).told(failure);
    this.peer?.updateRef();
    if (this.#isOver) {
      return;
    }
    if (told.kind === "refused" && this.#body && ++this.#attempts < maxAttempts) {
      this.begin();
    } else {
      this.#isOver = true;
      this.failed(told);
    }
  }

  /** So many bytes of the response are no longer held. */
  consume(bytes: number): void {
    if (this.stream) {
      this.peer?.connection.consume(this.stream, bytes);
    }
  }

  /** Gives the call up: nothing more is told. */
  cancel(): void {
    this.#isOver = true;
    if (this.stream) {
      this.peer?.connection.cancel(this.stream);
      this.peer?.updateRef();
    }
  }
}
