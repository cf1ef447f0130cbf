import { concat } from "../../lib/bytes.ts";
import { createDeadlines, type DeadlineItem } from "../../lib/deadlines.ts";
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
import { createHeadBuilder, type Peer, type RequestHead, SocketCall } from "./call.ts";
import type { SocketSession } from "./session.ts";
import { createSuccessCheck, failureOf, type SuccessCheck } from "./unary-response.ts";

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
  const shared: SharedCallState = {
    session,
    url,
    maxBytes,
    activeCalls: deadlines.createGroup(),
    isSuccess: createSuccessCheck(url),
  };
  const buildHead = createHeadBuilder(url);
  const buildLargeHead = createHeadBuilder(url);

  return {
    unary(call, listener) {
      const { rpc, request, header, timeoutMs, limitMs = timeoutMs } = call;
      const head =
        request.length > singleFrameBytes
          ? buildLargeHead(rpc.path, header, Math.min(maxTimeoutMs, Math.max(timeoutMs, Math.ceil(limitMs))))
          : buildHead(rpc.path, header, timeoutMs);
      return new UnaryCall(shared, head, call, listener).begin();
    },
    silentMs: session.silentMs,
    isTransferring: () => now() < (session.current()?.connection.busyUntil(progressMs) ?? 0),
    afterIncoming: (timeoutMs, callback) => afterIncoming(session.current(), timeoutMs, callback),
    close() {
      session.close();
      deadlines.close();
    },
  };
}

const noFields: HeaderFields = [];
const empty = new Uint8Array(0);

/** State shared by the calls of a connection. */
interface SharedCallState {
  readonly session: SocketSession;
  readonly url: string;
  readonly maxBytes: number;
  /** Calls in flight, tracked for their deadlines. */
  readonly activeCalls: LinkedList<UnaryCall>;
  readonly isSuccess: SuccessCheck;
}

/**
 * A unary call. Implemented as a class, because an instance is created for every message and instances share their
 * methods.
 */
class UnaryCall extends SocketCall implements UnaryCallHandle, DeadlineItem<UnaryCall> {
  deadline = 0;
  older: UnaryCall | undefined;
  newer: UnaryCall | undefined;
  readonly #shared: SharedCallState;
  readonly #timeoutMs: number;
  readonly #listener: UnaryListener;
  #header: HeaderFields = noFields;
  #trailer: HeaderFields | undefined;
  // Most responses arrive in one chunk.
  #firstChunk: Uint8Array = empty;
  #chunks: Uint8Array[] | undefined;
  #length = 0;
  // Set while the call has expired, but its response may be queued behind other incoming data.
  #stopWaiting: (() => void) | undefined;

  constructor(
    shared: SharedCallState,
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
    this.#startTimer(now() + this.#timeoutMs);
  }

  isUnsent(): boolean {
    return this.stream?.sentEnd === false;
  }

  isDelayed(): boolean {
    return this.#stopWaiting !== undefined || now() < this.#delayedUntil(progressMs);
  }

  protected handleHeaders(fields: HeaderFields, end: boolean): void {
    if (this.#header === noFields) {
      this.#header = fields;
    } else {
      this.#trailer = fields;
    }
    if (end) {
      this.#end();
    }
  }

  protected handleData(bytes: Uint8Array, end: boolean): void {
    this.#length += bytes.length;
    const { url, maxBytes } = this.#shared;
    if (this.#length > maxBytes) {
      this.#abort(new CallFailure("garbled", `the response from ${url} exceeds the limit of ${maxBytes} bytes`));
      return;
    }
    if (this.#firstChunk.length === 0) {
      this.#firstChunk = bytes;
    } else {
      this.#chunks ??= [this.#firstChunk];
      this.#chunks.push(bytes);
    }
    this.consume(bytes.length);
    if (end) {
      this.#end();
    }
  }

  protected handleFailure(failure: CallFailure): void {
    this.#stopTimer();
    this.#listener.onFailure(failure);
  }

  override cancel(): void {
    this.#stopTimer();
    super.cancel();
  }

  /** Handles the deadline. The time that the call spent behind a moving backlog does not count. */
  expire(): void {
    const deadline = this.#delayedUntil(this.#timeoutMs);
    if (deadline > now()) {
      this.#startTimer(deadline);
    } else {
      this.#stopWaiting = afterIncoming(this.peer, this.#timeoutMs, () => this.#timeOut());
    }
  }

  #delayedUntil(graceMs: number): number {
    return (this.stream && this.peer?.connection.delayedUntil(this.stream, graceMs)) ?? 0;
  }

  #startTimer(deadline: number): void {
    this.#stopTimer();
    this.deadline = deadline;
    this.#shared.activeCalls.add(this);
  }

  #stopTimer(): void {
    this.#shared.activeCalls.delete(this);
    this.#stopWaiting?.();
    this.#stopWaiting = undefined;
  }

  #timeOut(): void {
    const [kind, action] =
      this.stream?.id === 0 ? (["refused", "accept the call"] as const) : (["deadline", "respond"] as const);
    this.#abort(new CallFailure(kind, `${this.#shared.url} did not ${action} in time`));
  }

  #abort(failure: CallFailure): void {
    this.cancel();
    this.#listener.onFailure(failure);
  }

  #end(): void {
    this.#stopTimer();
    const body = this.#chunks ? concat(this.#chunks) : this.#firstChunk;
    const failure = failureOf(this.#shared.url, this.#shared.isSuccess, this.#header, this.#trailer, body);
    if (failure) {
      this.#listener.onFailure(failure);
    } else {
      this.#listener.onResponse(body);
    }
  }
}

const pollMs = 20;
/**
 * How long to wait, as a multiple of a marker's round trip. The acknowledgement of a marker queues only behind the data
 * in the network, while a response also waits in the broker for its turn among the other streams.
 */
const roundTrips = 3;
/** The round trip to assume if the peer withholds the acknowledgement. */
const maxRoundTripMs = 10_000;

/** Implements `BrokerTransport.afterIncoming` for one connection. */
function afterIncoming(peer: Peer | undefined, timeoutMs: number, callback: () => void): () => void {
  const startedAt = now();
  let marker: Marker | undefined;
  let stop: (() => void) | undefined;

  function check(): void {
    const currentTime = now();
    const roundTripMs = marker?.readAt === undefined ? maxRoundTripMs : marker.readAt - startedAt;
    const hasWaited = currentTime - startedAt >= roundTrips * roundTripMs;
    // Half of the timeout tolerates TCP retransmissions. A dead link has been silent for longer when a call expires.
    if (peer && !hasWaited && currentTime - peer.connection.receivedAt() < timeoutMs / 2) {
      marker ??= peer.connection.mark();
      stop = delay(check, pollMs);
    } else {
      callback();
    }
  }

  check();
  return () => stop?.();
}
