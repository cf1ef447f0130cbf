import { expireAfter } from "../../lib/timeout.ts";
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
import { type Peer, type RequestHead, requestHeads, SocketCall } from "./call.ts";
import type { SocketSession } from "./session.ts";
import { socketSessions } from "./transport.ts";
import { createSocketUnary } from "./unary.ts";
import { failureByFields, isCompressed, notGrpc } from "./unary-response.ts";

/** Returns a factory for streaming gRPC transports that use our HTTP/2 implementation over sockets from `dial`. */
export function streamingSocketTransport(dial: Dial): CreateStreamingTransport {
  const sessions = socketSessions(dial);
  return (url, options) => {
    const session = sessions(url, options);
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
  const shared: StreamsInCommon = { session, url, maxBytes };
  const headOf = requestHeads(url);

  return ({ rpc, request, header, timeoutMs }, listener) => {
    const stream = new SocketStream(shared, headOf(rpc.path, header, timeoutMs), request, listener);
    stream.start(timeoutMs);
    return stream;
  };
}

/** State shared by the streams of a connection. */
interface StreamsInCommon {
  readonly session: SocketSession;
  readonly url: string;
  readonly maxBytes: number;
}

/** A server-streaming call. Implemented as a class, so that thousands of open streams share one set of methods. */
class SocketStream extends SocketCall implements MessageStream, MessageListener {
  readonly #shared: StreamsInCommon;
  readonly #listener: StreamListener;
  #header: HeaderFields | undefined;
  // Created lazily, because most streams stay idle for a long time.
  #splitter: MessageSplitter | undefined;
  #stopWaiting: (() => void) | undefined;
  #isResting = false;
  #isOver = false;
  // Total number of bytes received, delivered as complete messages, consumed by the reader, and released as
  // flow-control credit.
  #received = 0;
  #delivered = 0;
  #taken = 0;
  #returned = 0;

  constructor(shared: StreamsInCommon, head: RequestHead, body: Uint8Array, listener: StreamListener) {
    super(shared.session, head, body);
    this.#shared = shared;
    this.#listener = listener;
  }

  start(timeoutMs: number | undefined): void {
    if (timeoutMs !== undefined) {
      const { url } = this.#shared;
      this.#stopWaiting = expireAfter(
        () => this.#giveUp(new CallFailure("deadline", `the stream from ${url} timed out`)),
        timeoutMs,
      );
    }
    this.begin();
  }

  taken(bytes: number): void {
    this.#taken += bytes;
    if (!this.#isOver) {
      this.#widen();
    }
  }

  override cancel(): void {
    if (this.#finish()) {
      super.cancel();
    }
  }

  protected gotHeaders(fields: HeaderFields, isEnd: boolean): void {
    if (this.#isOver) {
      return;
    }
    if (this.#header) {
      this.#end(fields);
    } else {
      this.#begin(fields, isEnd);
    }
  }

  protected gotData(bytes: Uint8Array, isEnd: boolean): void {
    this.#received += bytes.length;
    this.#splitter ??= createMessageSplitter(this);
    this.#splitter.push(bytes);
    if (isEnd) {
      // The status may be in the headers, but only if the response has no body.
      this.#end(this.#received === 0 ? (this.#header as HeaderFields) : []);
    } else if (!this.#isOver) {
      this.#widen();
    }
  }

  protected failed(failure: CallFailure): void {
    if (this.#finish()) {
      this.#listener.onFailure(failure);
    }
  }

  onPrefix(flag: number, length: number): void {
    const { url, maxBytes } = this.#shared;
    if (isCompressed(flag)) {
      this.#giveUp(
        new CallFailure(
          "garbled",
          `the stream from ${url} has a compressed message, but compression was not requested`,
        ),
      );
    } else if (length > maxBytes) {
      const words = `the stream from ${url} has a message of ${length} bytes, which exceeds the limit of ${maxBytes} bytes`;
      this.#giveUp(new CallFailure("garbled", words));
    }
  }

  onMessage(message: Uint8Array): void {
    // The listener may have canceled the stream while it handled the previous message.
    if (!this.#isOver) {
      this.#delivered += message.length;
      this.#listener.onMessage(message);
    }
  }

  /**
   * Releases flow-control credit for the bytes that the reader has consumed. If the reader has caught up, also releases
   * credit for a partially received message, because that message may be larger than the window.
   */
  #widen(): void {
    const free = this.#taken === this.#delivered ? this.#received : this.#taken;
    if (free > this.#returned) {
      this.consume(free - this.#returned);
      this.#returned = free;
    }
  }

  /** Marks the stream as finished and returns whether it was still open. */
  #finish(): boolean {
    const first = !this.#isOver;
    this.#isOver = true;
    this.#stopWaiting?.();
    if (this.#isResting) {
      this.#isResting = false;
      (this.peer as Peer).resting--;
    }
    return first;
  }

  #giveUp(failure: CallFailure): void {
    if (!this.#isOver) {
      this.cancel();
      this.#listener.onFailure(failure);
    }
  }

  /** Handles the end of the response. `last` is the header block that holds the status. */
  #end(last: HeaderFields): void {
    if (!this.#finish()) {
      return;
    }
    const { url } = this.#shared;
    const isWhole = this.#splitter?.isWhole() ?? true;
    const failure =
      failureByFields(url, this.#header as HeaderFields, last) ??
      (isWhole ? undefined : new CallFailure("garbled", `the stream from ${url} has a truncated message`));
    if (failure) {
      this.#listener.onFailure(failure);
    } else {
      this.#listener.onEnd();
    }
  }

  #begin(fields: HeaderFields, isAll: boolean): void {
    this.#header = fields;
    const failure = notGrpc(this.#shared.url, fields);
    if (failure) {
      this.#giveUp(failure);
    } else if (isAll) {
      this.#end(fields);
    } else {
      this.#isResting = true;
      (this.peer as Peer).resting++;
      this.#listener.onOpen();
    }
  }
}
