import { Code, ConnectError } from "@connectrpc/connect";
import { getAbortSignalReason } from "@connectrpc/connect/protocol";
import { validateResponseWithCompression, validateTrailer } from "@connectrpc/connect/protocol-grpc";
import { maxReceiveBytes, prefixBytes } from "../broker-transport.ts";
import type { CallFailure } from "../call-failure.ts";
import { toConnectError } from "../connect/connect-errors.ts";
import { copyInto, toHeaders } from "../grpc/header-fields.ts";
import { createMessageSplitter, type MessageListener } from "../grpc/messages.ts";
import type { HeaderFields } from "../http2/fields.ts";
import type { RequestHead, SocketSession } from "./call.ts";
import { checkComplete, normalizeHeader } from "./incoming-response.ts";
import { WritableCall } from "./request.ts";
import { isCompressed } from "./unary-response.ts";

/** A successful unary response, whose message is still encoded. */
export interface EncodedResponse {
  readonly header: Headers;
  readonly message: Uint8Array;
  readonly trailer: Headers;
}

/** The HTTP/2 stream of a unary call that has passed the interceptors. Fails with the same codes as Connect. */
export class ForwardedCall extends WritableCall implements MessageListener {
  readonly response: Promise<EncodedResponse>;
  readonly #url: string;
  readonly #messages = createMessageSplitter(this);
  readonly #trailer = new Headers();
  #header: Headers | undefined;
  #headerError: ConnectError | undefined;
  #message: Uint8Array | undefined;
  #resolve!: (response: EncodedResponse) => void;
  #reject!: (reason: unknown) => void;
  #isSettled = false;

  constructor(session: SocketSession, url: string, head: RequestHead) {
    // Without a body, a refused stream is not repeated here, so interceptors see every attempt.
    super(session, head, undefined);
    this.#url = url;
    this.response = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
  }

  /** Sends the request's message, unless the call has already failed. */
  send(body: Uint8Array): void {
    if (!this.#isSettled) {
      this.write(body, true);
    }
  }

  /** Cancels the stream and rejects the response with the reason of `source.signal`, unless the call has ended. */
  abort(source: { readonly signal: AbortSignal }): void {
    if (!this.#isSettled) {
      this.#fail(getAbortSignalReason(source.signal), false);
    }
  }

  onPrefix(_flag: number, length: number): void {
    if (length > maxReceiveBytes) {
      throw new ConnectError(`the response exceeds the limit of ${maxReceiveBytes} bytes`, Code.ResourceExhausted);
    }
  }

  onMessage(framed: Uint8Array): void {
    if (isCompressed(framed[0] as number)) {
      throw new ConnectError("the response is compressed", Code.Internal);
    }
    if (this.#message) {
      throw new ConnectError("the response has more than one message", Code.Unimplemented);
    }
    this.#message = new Uint8Array(framed.subarray(prefixBytes));
  }

  protected handleHeaders(fields: HeaderFields, end: boolean): void {
    try {
      if (this.#header) {
        copyInto(this.#trailer, fields);
      } else {
        const [, status] = fields;
        this.#header = toHeaders(fields);
        normalizeHeader(this.#url, this.#header);
        this.#headerError = validateResponseWithCompression([], Number(status), this.#header).headerError;
      }
      if (end) {
        this.#end();
      }
    } catch (error) {
      this.#fail(error, end);
    }
  }

  protected handleData(bytes: Uint8Array, end: boolean): void {
    try {
      this.#messages.push(bytes);
      this.consume(bytes.length);
      if (end) {
        this.#end();
      }
    } catch (error) {
      this.#fail(error, end);
    }
  }

  protected handleFailure(failure: CallFailure): void {
    this.#fail(toConnectError(failure), true);
  }

  #fail(reason: unknown, hasStreamEnded: boolean): void {
    this.#isSettled = true;
    if (!hasStreamEnded) {
      this.cancel();
    }
    this.#reject(reason);
  }

  #end(): void {
    const header = this.#header as Headers;
    const trailer = this.#trailer;
    const message = this.#message;
    checkComplete(this.#url, this.#messages, header, trailer);
    validateTrailer(trailer, header);
    if (!message) {
      const code = trailer.has("grpc-status") ? Code.Unimplemented : Code.Unknown;
      throw this.#headerError ?? new ConnectError("the response has no message", code);
    }
    if (this.#headerError) {
      throw new ConnectError("the response has both an error status and a message", Code.Unknown);
    }
    this.#isSettled = true;
    this.#resolve({ header, message, trailer });
  }
}
