import { expireAfter } from "../../lib/expiry.ts";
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
import { failureByFields, isCompressed, notGrpc } from "./unary-answer.ts";

/** gRPC over our own HTTP/2 connection on a plain socket, with streams. */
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

/** Streams on one session. `maxBytes`: a message that is longer is none. */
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

/** What the streams of a connection have in common. */
interface StreamsInCommon {
  readonly session: SocketSession;
  readonly url: string;
  readonly maxBytes: number;
}

/** A class, because programs may have thousands of them open: its methods are made once. */
class SocketStream extends SocketCall implements MessageStream, MessageListener {
  readonly #shared: StreamsInCommon;
  readonly #listener: StreamListener;
  #header: HeaderFields | undefined;
  // Made when something comes: most streams are silent for long.
  #splitter: MessageSplitter | undefined;
  #stopWaiting: (() => void) | undefined;
  #isResting = false;
  #isOver = false;
  // In bytes, since it began: what came, what of it was whole messages, what the reader took of these, and what the broker was told of.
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
      this.#stopWaiting = expireAfter(timeoutMs, () =>
        this.#giveUp(new CallFailure("deadline", `${url} did not end the stream in time`)),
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
      // The status may stand in the fields that the answer begins with, but only where they are all of it.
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
      this.#giveUp(new CallFailure("garbled", `the stream of ${url} has a compressed message, which nobody asked for`));
    } else if (length > maxBytes) {
      const words = `the stream of ${url} announces a message of ${length} bytes, and at most ${maxBytes} are taken`;
      this.#giveUp(new CallFailure("garbled", words));
    }
  }

  onMessage(message: Uint8Array): void {
    // The listener may have ended the stream when it was told of the one before.
    if (!this.#isOver) {
      this.#delivered += message.length;
      this.#listener.onMessage(message);
    }
  }

  /** Lets the broker send as much as the reader took. While that one waits, also what is missing of a message, which may be longer than the window. */
  #widen(): void {
    const free = this.#taken === this.#delivered ? this.#received : this.#taken;
    if (free > this.#returned) {
      this.consume(free - this.#returned);
      this.#returned = free;
    }
  }

  /** Whether it went on until now. */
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

  /** The answer ended. `last`: where its status stands. */
  #end(last: HeaderFields): void {
    if (!this.#finish()) {
      return;
    }
    const { url } = this.#shared;
    const isWhole = this.#splitter?.isWhole() ?? true;
    const failure =
      failureByFields(url, this.#header as HeaderFields, last) ??
      (isWhole ? undefined : new CallFailure("garbled", `the stream of ${url} ends within a message`));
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
