import { concat } from "../../lib/concat.ts";
import { createDeadlines, type Due } from "../../lib/deadlines.ts";
import type { LinkedList } from "../../lib/linked-list.ts";
import { now } from "../../lib/time.ts";
import type { BrokerTransport, Cancelable, UnaryListener } from "../broker-transport.ts";
import { CallFailure } from "../call-failure.ts";
import type { HeaderFields } from "../http2/fields.ts";
import { type RequestHead, requestHeads, SocketCall } from "./call.ts";
import type { SocketSession } from "./session.ts";
import { type AnswerCheck, createAnswerCheck, failureOf } from "./unary-answer.ts";

// Unary calls that bypass Connect. Every message requires a call, and Connect's overhead exceeds the cost of the call
// itself. Interceptors and compression are not supported.

/** Creates a transport for unary calls on one session. Responses larger than `maxBytes` are rejected. */
export function createSocketUnary(session: SocketSession, url: string, maxBytes: number): BrokerTransport {
  const deadlines = createDeadlines<UnaryCall>((call) => call.expire());
  const shared: CallsInCommon = { session, url, maxBytes, open: deadlines.group(), isGood: createAnswerCheck(url) };
  const headOf = requestHeads(url);

  return {
    unary: ({ rpc, request, header, timeoutMs }, listener) =>
      new UnaryCall(shared, headOf(rpc.path, header, timeoutMs), request, timeoutMs, listener).begin(),
    silentMs: session.silentMs,
    close() {
      session.close();
      deadlines.close();
    },
  };
}

const none: HeaderFields = [];
const empty = new Uint8Array(0);

/** State shared by the calls of a connection. */
interface CallsInCommon {
  readonly session: SocketSession;
  readonly url: string;
  readonly maxBytes: number;
  /** Calls in flight, tracked for their deadlines. */
  readonly open: LinkedList<UnaryCall>;
  readonly isGood: AnswerCheck;
}

/**
 * A unary call. Implemented as a class, because an instance is created for every message and instances share their
 * methods.
 */
class UnaryCall extends SocketCall implements Cancelable, Due<UnaryCall> {
  deadline = 0;
  older: UnaryCall | undefined;
  newer: UnaryCall | undefined;
  readonly #shared: CallsInCommon;
  readonly #timeoutMs: number;
  readonly #listener: UnaryListener;
  #header: HeaderFields = none;
  #trailer: HeaderFields | undefined;
  // Most responses arrive in one chunk.
  #answer: Uint8Array = empty;
  #more: Uint8Array[] | undefined;
  #length = 0;

  constructor(shared: CallsInCommon, head: RequestHead, body: Uint8Array, timeoutMs: number, listener: UnaryListener) {
    super(shared.session, head, body);
    this.#shared = shared;
    this.#timeoutMs = timeoutMs;
    this.#listener = listener;
    this.onStart();
  }

  /** Starts the timeout. Called again when a queued call is sent, so that queueing time does not count. */
  onStart(): void {
    this.#shared.open.delete(this);
    this.deadline = now() + this.#timeoutMs;
    this.#shared.open.add(this);
  }

  protected gotHeaders(fields: HeaderFields, end: boolean): void {
    if (this.#header === none) {
      this.#header = fields;
    } else {
      this.#trailer = fields;
    }
    if (end) {
      this.#end();
    }
  }

  protected gotData(bytes: Uint8Array, end: boolean): void {
    this.#length += bytes.length;
    const { url, maxBytes } = this.#shared;
    if (this.#length > maxBytes) {
      this.#giveUp(new CallFailure("garbled", `the response from ${url} exceeds the limit of ${maxBytes} bytes`));
      return;
    }
    if (this.#answer.length === 0) {
      this.#answer = bytes;
    } else {
      this.#more ??= [this.#answer];
      this.#more.push(bytes);
    }
    this.consume(bytes.length);
    if (end) {
      this.#end();
    }
  }

  protected failed(failure: CallFailure): void {
    this.#shared.open.delete(this);
    this.#listener.onFailure(failure);
  }

  override cancel(): void {
    this.#shared.open.delete(this);
    super.cancel();
  }

  /** Fails the call at its deadline. */
  expire(): void {
    const [kind, did] =
      this.stream?.id === 0 ? (["refused", "accept the call"] as const) : (["deadline", "respond"] as const);
    this.#giveUp(new CallFailure(kind, `${this.#shared.url} did not ${did} in time`));
  }

  #giveUp(failure: CallFailure): void {
    this.cancel();
    this.#listener.onFailure(failure);
  }

  #end(): void {
    this.#shared.open.delete(this);
    const body = this.#more ? concat(this.#more) : this.#answer;
    const failure = failureOf(this.#shared.url, this.#shared.isGood, this.#header, this.#trailer, body);
    if (failure) {
      this.#listener.onFailure(failure);
    } else {
      this.#listener.onAnswer(body);
    }
  }
}
