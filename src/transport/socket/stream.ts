import {
  type CreateStreamingTransport,
  type MessageStream,
  maxReceiveBytes,
  type StreamingTransport,
  type StreamListener,
} from "../broker-transport.ts";
import { CallFailure } from "../call-failure.ts";
import type { Dial } from "../dial/byte-stream.ts";
import { createMessageSplitter, type MessageListener, type MessageSplitter } from "../grpc/messages.ts";
import type { HeaderFields } from "../http2/fields.ts";
import { createHeadBuilder, type Peer, type RequestHead, SocketCall } from "./call.ts";
import type { SocketSession } from "./session.ts";
import { createSessionFactory } from "./transport.ts";
import { createSocketUnary } from "./unary.ts";
import { detectNonGrpc, failureFromFields, isCompressed } from "./unary-response.ts";

/** Returns a factory for streaming gRPC transports that use our HTTP/2 implementation over sockets from `dial`. */
export function streamingSocketTransport(dial: Dial): CreateStreamingTransport {
  const createSession = createSessionFactory(dial);
  return (url, options) => {
    const session = createSession(url, options);
    return {
      ...createSocketUnary(session, url, maxReceiveBytes),
      stream: createSocketStreams(session, url, maxReceiveBytes),
    };
  };
}

/** Returns a function that opens streaming calls on a session. Messages larger than `maxBytes` are rejected. */
export function createSocketStreams(
  session: SocketSession,
  url: string,
  maxBytes: number,
): StreamingTransport["stream"] {
  const shared: SharedStreamState = { session, url, maxBytes };
  const buildHead = createHeadBuilder(url);

  return ({ rpc, request, header }, listener) =>
    new SocketStream(shared, buildHead(rpc.path, header, undefined), request, listener).begin();
}

/** State shared by the streams of a connection. */
interface SharedStreamState {
  readonly session: SocketSession;
  readonly url: string;
  readonly maxBytes: number;
}

/** A server-streaming call. Implemented as a class, so that thousands of open streams share one set of methods. */
class SocketStream extends SocketCall implements MessageStream, MessageListener {
  readonly #shared: SharedStreamState;
  readonly #listener: StreamListener;
  #header: HeaderFields | undefined;
  // Created lazily, because most streams stay idle for a long time.
  #splitter: MessageSplitter | undefined;
  #isIdle = false;
  #isEnded = false;
  // Total number of bytes received, delivered as complete messages, consumed by the reader, and released as
  // flow-control credit.
  #bytesReceived = 0;
  #bytesDelivered = 0;
  #bytesConsumed = 0;
  #bytesReleased = 0;

  constructor(shared: SharedStreamState, head: RequestHead, body: Uint8Array, listener: StreamListener) {
    super(shared.session, head, body);
    this.#shared = shared;
    this.#listener = listener;
  }

  release(bytes: number): void {
    this.#bytesConsumed += bytes;
    if (!this.#isEnded) {
      this.#releaseCredit();
    }
  }

  override cancel(): void {
    if (this.#finish()) {
      super.cancel();
    }
  }

  protected handleHeaders(fields: HeaderFields, isEnd: boolean): void {
    if (this.#isEnded) {
      return;
    }
    if (this.#header) {
      this.#end(fields);
    } else {
      this.#begin(fields, isEnd);
    }
  }

  protected handleData(bytes: Uint8Array, isEnd: boolean): void {
    this.#bytesReceived += bytes.length;
    this.#splitter ??= createMessageSplitter(this);
    this.#splitter.push(bytes);
    if (isEnd) {
      // The status may be in the headers, but only if the response has no body.
      this.#end(this.#bytesReceived === 0 ? (this.#header as HeaderFields) : []);
    } else if (!this.#isEnded) {
      this.#releaseCredit();
    }
  }

  protected handleFailure(failure: CallFailure): void {
    if (this.#finish()) {
      this.#listener.onFailure(failure);
    }
  }

  onPrefix(flag: number, length: number): void {
    const { url, maxBytes } = this.#shared;
    if (isCompressed(flag)) {
      this.#abort(
        new CallFailure(
          "garbled",
          `the stream from ${url} has a compressed message, but compression was not requested`,
        ),
      );
    } else if (length > maxBytes) {
      const message = `the stream from ${url} has a message of ${length} bytes, which exceeds the limit of ${maxBytes} bytes`;
      this.#abort(new CallFailure("garbled", message));
    }
  }

  onMessage(message: Uint8Array): void {
    // The listener may have canceled the stream while it handled the previous message.
    if (!this.#isEnded) {
      this.#bytesDelivered += message.length;
      this.#listener.onMessage(message);
    }
  }

  /**
   * Releases flow-control credit for the bytes that the reader has consumed. If the reader has caught up, also releases
   * credit for a partially received message, because that message may be larger than the window.
   */
  #releaseCredit(): void {
    const releasable = this.#bytesConsumed === this.#bytesDelivered ? this.#bytesReceived : this.#bytesConsumed;
    if (releasable > this.#bytesReleased) {
      this.consume(releasable - this.#bytesReleased);
      this.#bytesReleased = releasable;
    }
  }

  /** Marks the stream as finished and returns whether it was still open. */
  #finish(): boolean {
    const wasOpen = !this.#isEnded;
    this.#isEnded = true;
    if (this.#isIdle) {
      this.#isIdle = false;
      (this.peer as Peer).idleStreams--;
    }
    return wasOpen;
  }

  #abort(failure: CallFailure): void {
    if (!this.#isEnded) {
      this.cancel();
      this.#listener.onFailure(failure);
    }
  }

  /** Handles the end of the response. `trailer` is the header block that holds the status. */
  #end(trailer: HeaderFields): void {
    if (!this.#finish()) {
      return;
    }
    const { url } = this.#shared;
    const isComplete = this.#splitter?.isAtBoundary() ?? true;
    const failure =
      failureFromFields(url, this.#header as HeaderFields, trailer) ??
      (isComplete ? undefined : new CallFailure("garbled", `the stream from ${url} has a truncated message`));
    if (failure) {
      this.#listener.onFailure(failure);
    } else {
      this.#listener.onEnd();
    }
  }

  #begin(fields: HeaderFields, isTrailersOnly: boolean): void {
    this.#header = fields;
    const failure = detectNonGrpc(this.#shared.url, fields);
    if (failure) {
      this.#abort(failure);
    } else if (isTrailersOnly) {
      this.#end(fields);
    } else {
      this.#isIdle = true;
      (this.peer as Peer).idleStreams++;
      this.#listener.onOpen();
    }
  }
}
