import { concat } from "../../lib/bytes.ts";
import { createDeadlines, type Due } from "../../lib/deadlines.ts";
import type { LinkedList } from "../../lib/linked-list.ts";
import { now } from "../../lib/time.ts";
import { delay } from "../../lib/timers.ts";
import {
  type BrokerTransport,
  maxTimeoutMs,
  type UnaryCallHandle,
  type UnaryListener,
  type UnaryRequest,
} from "../broker-transport.ts";
import { CallFailure } from "../call-failure.ts";
import type { HeaderFields } from "../http2/fields.ts";
import type { Marker } from "../http2/markers.ts";
import { type Peer, type RequestHead, requestHeads, SocketCall } from "./call.ts";
import type { SocketSession } from "./session.ts";
import { type AnswerCheck, createAnswerCheck, failureOf } from "./unary-response.ts";

// Unary calls that bypass Connect. Every message requires a call, and Connect's overhead exceeds the cost of the call
// itself. Interceptors and compression are not supported.

/**
 * A larger message may be sent in several frames. The broker's `grpc-timeout` starts with the first of them, and must
 * not expire while a slow link is still carrying the rest. The client resets the stream when the attempt times out.
 */
const singleFrameBytes = 4_096;

/** A backlog counts as moving for this many milliseconds after its last progress. */
const progressMs = 2_000;

/** Creates a transport for unary calls on one session. Responses larger than `maxBytes` are rejected. */
export function createSocketUnary(session: SocketSession, url: string, maxBytes: number): BrokerTransport {
  const deadlines = createDeadlines<UnaryCall>((call) => call.expire());
  const shared: CallsInCommon = { session, url, maxBytes, open: deadlines.group(), isGood: createAnswerCheck(url) };
  const headOf = requestHeads(url);
  const largeHeadOf = requestHeads(url);

  return {
    unary(call, listener) {
      const { rpc, request, header, timeoutMs, limitMs = timeoutMs } = call;
      const head =
        request.length > singleFrameBytes
          ? largeHeadOf(rpc.path, header, Math.min(maxTimeoutMs, Math.max(timeoutMs, Math.ceil(limitMs))))
          : headOf(rpc.path, header, timeoutMs);
      return new UnaryCall(shared, head, call, listener).begin();
    },
    silentMs: session.silentMs,
    isTransferring: () => isRecent(session.current()?.connection.progressAt()),
    afterIncoming: (timeoutMs, work) => afterIncoming(session.current(), timeoutMs, work),
    close() {
      session.close();
      deadlines.close();
    },
  };
}

function isRecent(at: number | undefined): boolean {
  return at !== undefined && now() - at < progressMs;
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
class UnaryCall extends SocketCall implements UnaryCallHandle, Due<UnaryCall> {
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
  // Set while the call has expired, but its response may be queued behind other incoming data.
  #stopWaiting: (() => void) | undefined;

  constructor(
    shared: CallsInCommon,
    head: RequestHead,
    { request, timeoutMs, producer }: UnaryRequest,
    listener: UnaryListener,
  ) {
    super(shared.session, head, request, producer);
    this.#shared = shared;
    this.#timeoutMs = timeoutMs;
    this.#listener = listener;
    this.onStart();
  }

  /** Starts the timeout. Called again when a queued call is sent, so that queueing time does not count. */
  onStart(): void {
    this.#startTimer(now());
  }

  isUnsent(): boolean {
    return this.stream?.sentEnd === false;
  }

  isDelayed(): boolean {
    return this.#stopWaiting !== undefined || isRecent(this.#delayedAt());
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
    this.#stopTimer();
    this.#listener.onFailure(failure);
  }

  override cancel(): void {
    this.#stopTimer();
    super.cancel();
  }

  /** Handles the deadline. The time that the call spent behind a moving backlog does not count. */
  expire(): void {
    const delayedAt = this.#delayedAt();
    if (delayedAt !== undefined && delayedAt + this.#timeoutMs > now()) {
      this.#startTimer(delayedAt);
    } else {
      this.#stopWaiting = afterIncoming(this.peer, this.#timeoutMs, () => this.#timeOut());
    }
  }

  #delayedAt(): number | undefined {
    return this.stream && this.peer?.connection.delayedAt(this.stream);
  }

  #startTimer(from: number): void {
    this.#stopTimer();
    this.deadline = from + this.#timeoutMs;
    this.#shared.open.add(this);
  }

  #stopTimer(): void {
    this.#shared.open.delete(this);
    this.#stopWaiting?.();
    this.#stopWaiting = undefined;
  }

  #timeOut(): void {
    const [kind, did] =
      this.stream?.id === 0 ? (["refused", "accept the call"] as const) : (["deadline", "respond"] as const);
    this.#giveUp(new CallFailure(kind, `${this.#shared.url} did not ${did} in time`));
  }

  #giveUp(failure: CallFailure): void {
    this.cancel();
    this.#listener.onFailure(failure);
  }

  #end(): void {
    this.#stopTimer();
    const body = this.#more ? concat(this.#more) : this.#answer;
    const failure = failureOf(this.#shared.url, this.#shared.isGood, this.#header, this.#trailer, body);
    if (failure) {
      this.#listener.onFailure(failure);
    } else {
      this.#listener.onAnswer(body);
    }
  }
}

const pollMs = 20;
/**
 * How long to wait, as a multiple of a marker's round trip. The acknowledgement of a marker queues only behind the data
 * in the network, while a response also waits in the broker for its turn among the other streams.
 */
const roundTrips = 3;

/** Implements `BrokerTransport.afterIncoming` for one connection. */
function afterIncoming(peer: Peer | undefined, timeoutMs: number, work: () => void): () => void {
  const startedAt = now();
  let marker: Marker | undefined;
  let stop: (() => void) | undefined;

  function check(): void {
    const at = now();
    const hasWaited = marker?.readAt !== undefined && at - startedAt >= roundTrips * (marker.readAt - startedAt);
    // Half of the timeout tolerates TCP retransmissions. A dead link has been silent for longer when a call expires.
    if (peer && !hasWaited && at - peer.connection.progressAt() < timeoutMs / 2) {
      marker ??= peer.connection.mark();
      stop = delay(check, pollMs);
    } else {
      work();
    }
  }

  check();
  return () => stop?.();
}
