import type { HeaderFields } from "../../transport/http2/fields.ts";
import type { Http2StreamListener } from "../../transport/http2/stream.ts";
import { type Exchange, headerOf } from "./exchange.ts";
import type { ServerStream } from "./requests.ts";

/** The connection operations that an exchange needs. */
export interface ExchangeConnection {
  sendFields(stream: ServerStream, fields: HeaderFields, end: boolean): void;
  /** Sends the stream's queued data, as far as flow control allows. */
  pump(stream: ServerStream): void;
  reset(stream: ServerStream): void;
  destroy(): void;
}

/**
 * An exchange on an HTTP/2 stream. Implemented as a class instead of closures, because an exchange is allocated for
 * every message.
 */
export class StreamExchange implements Exchange, Http2StreamListener {
  readonly path: string;
  readonly fields: HeaderFields;
  readonly body: Uint8Array;
  onAbort: () => void = noop;
  onSent: () => void = noop;
  readonly #stream: ServerStream;
  readonly #connection: ExchangeConnection;
  #trailers: HeaderFields | undefined;

  constructor(connection: ExchangeConnection, stream: ServerStream, body: Uint8Array) {
    this.#connection = connection;
    this.#stream = stream;
    this.fields = stream.head.fields;
    this.path = headerOf(this, ":path") as string;
    this.body = body;
  }

  isEnded(): boolean {
    return this.#stream.done;
  }

  respond(fields: HeaderFields, end = false): void {
    if (!this.#stream.done) {
      this.#connection.sendFields(this.#stream, fields, end);
    }
  }

  write(bytes: Uint8Array): boolean {
    const { outgoing, done } = this.#stream;
    if (!done) {
      outgoing.push(bytes);
      this.#connection.pump(this.#stream);
    }
    return outgoing.length === 0;
  }

  end(trailers: HeaderFields): void {
    if (this.#stream.outgoing.length > 0) {
      this.#trailers = trailers;
    } else {
      this.respond(trailers, true);
    }
  }

  reset(): void {
    if (!this.#stream.done) {
      this.#connection.reset(this.#stream);
    }
  }

  dropConnection(): void {
    this.#connection.destroy();
  }

  // Callbacks from the connection.

  onDrain(): void {
    if (this.#trailers) {
      this.respond(this.#trailers, true);
    } else {
      this.onSent();
    }
  }

  onFailure(): void {
    this.onAbort();
  }

  /** Unused, because the request is complete before the exchange is created. */
  onHeaders(): void {}
  onData(): void {}
}

function noop(): void {}
