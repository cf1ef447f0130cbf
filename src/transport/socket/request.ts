import type { CallFailure } from "../call-failure.ts";
import type { HeaderFields } from "../http2/fields.ts";
import { type RequestHead, SocketCall, type SocketSession } from "./call.ts";

/** A request, and the listener for its response. */
export interface SocketRequestOptions {
  readonly head: RequestHead;
  /** The request body, or `undefined` if the body is streamed. */
  readonly body: Uint8Array | undefined;
  onHeaders(fields: HeaderFields, end: boolean): void;
  onData(bytes: Uint8Array, end: boolean): void;
  onDrain?(): void;
  onFailure(failure: CallFailure): void;
}

/** Starts a plain HTTP/2 request, for a caller that implements gRPC itself. */
export function startRequest(session: SocketSession, options: SocketRequestOptions): SocketRequest {
  return new SocketRequest(session, options).begin();
}

/** A call that can write its body after it has begun. */
export abstract class WritableCall extends SocketCall {
  /** Writes a chunk of a streamed body. */
  write(bytes: Uint8Array | undefined, end: boolean): void {
    if (this.stream) {
      this.peer?.connection.write(this.stream, bytes, end);
    }
  }
}

export class SocketRequest extends WritableCall {
  readonly #listener: SocketRequestOptions;

  constructor(session: SocketSession, options: SocketRequestOptions) {
    super(session, options.head, options.body);
    this.#listener = options;
  }

  onDrain(): void {
    this.#listener.onDrain?.();
  }

  protected handleHeaders(fields: HeaderFields, end: boolean): void {
    this.#listener.onHeaders(fields, end);
  }

  protected handleData(bytes: Uint8Array, end: boolean): void {
    this.#listener.onData(bytes, end);
  }

  protected handleFailure(failure: CallFailure): void {
    this.#listener.onFailure(failure);
  }
}
