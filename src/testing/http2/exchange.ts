import type { HeaderFields } from "../../transport/http2/fields.ts";

/** A fully received request and its response. Anything sent after the exchange has ended is discarded. */
export interface Exchange {
  readonly path: string;
  /** The request headers. */
  readonly fields: HeaderFields;
  /** The request body, truncated if it exceeds {@link maxBodyBytes}. */
  readonly body: Uint8Array;
  /** Whether the response is complete, the stream was reset, or the client has disconnected. */
  isEnded(): boolean;
  /** Called if the client disconnects or resets the stream before the response is complete. */
  onAbort: () => void;
  /** Called when all written data has been sent. */
  onSent: () => void;
  /** Sends the response headers. If `end` is set, the response has no body or trailers. */
  respond(fields: HeaderFields, end?: boolean): void;
  /** Sends a body chunk. Returns `false` on backpressure, in which case `onSent` signals when to continue. */
  write(bytes: Uint8Array): boolean;
  /** Sends the trailers after the written data. */
  end(trailers: HeaderFields): void;
  /** Resets the stream (RST_STREAM with CANCEL). */
  reset(): void;
  /** Drops the client's connection. */
  dropConnection(): void;
}

export type RequestHandler = (exchange: Exchange) => void;

/** Maximum size of a buffered request body. It is larger than any message that brokers accept. */
export const maxBodyBytes: number = 64 * 1024 * 1024;

/** Returns the value of a request header. */
export function headerOf({ fields }: Pick<Exchange, "fields">, name: string): string | undefined {
  for (let i = 0; i < fields.length; i += 2) {
    if (fields[i] === name) {
      return fields[i + 1];
    }
  }
  return undefined;
}
