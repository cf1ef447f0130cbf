import { expireAfter } from "../lib/expiry.ts";
import type { Metadata } from "../transport/broker-transport.ts";
import {
  type BrokerTransport,
  type MessageStream,
  prefixBytes,
  type StreamListener,
} from "../transport/broker-transport.ts";
import { CallFailure } from "../transport/call-failure.ts";
import { prefixed } from "../transport/grpc/messages.ts";
import type { RpcMethod } from "../wire/rpc.ts";
import type { BrokerCall, BrokerCallRequest } from "./broker-call.ts";
import type { BrokerClient } from "./broker-client.ts";
import type { Lease, LongStream } from "./connection.ts";
import type { ConnectionPool, PooledConnection, Target } from "./connection-pool.ts";
import { enterRoom, freeOn, offerRoom } from "./stream-room.ts";

/** What is to be streamed, and from where. */
export interface BrokerStreamRequest<I, O> {
  target: Target;
  rpc: RpcMethod<I, O>;
  request: Partial<I>;
  /** Milliseconds until the broker must have begun to answer. After that the stream may stay open. */
  timeoutMs: number;
}

/** A stream under way. */
export interface BrokerStream extends MessageStream {
  /**
   * Whether other calls go over a new connection. Not every transport notices that the one before is dead. To be asked when the broker says that the stream is
   * open.
   */
  isLeftBehind(): boolean;
  /** Whom to ask for it: the broker, over the same connection where that has room for calls, which shows whether it is alive. */
  readonly probe: Target;
}

/** Told what comes on a stream, in order. Must not throw. */
export interface BrokerStreamListener<O> {
  /** The broker begins to answer. Servers that do so before they look at the token may still refuse the call. */
  onOpen(): void;
  /** A message came. `bytes`: what {@link MessageStream.taken} is to be told when the reader is done with it. */
  onMessage(message: O, bytes: number): void;
  /** The broker ended the stream as it should. Nothing follows. */
  onEnd(): void;
  /** It ended otherwise: a `CallFailure` or a `DanubeError`, as for every call of a {@link BrokerClient}. Nothing follows. */
  onFailure(reason: unknown): void;
}

/**
 * Opens a stream from a broker, over a connection that has room for it. It is not a method of {@link BrokerClient}, so that clients that only publish do
 * not load it.
 */
export function openBrokerStream<I, O>(
  brokers: Pick<BrokerClient, "call">,
  request: BrokerStreamRequest<I, O>,
  listener: BrokerStreamListener<O>,
): BrokerStream {
  const stream = new StreamingCall(brokers, request, listener);
  stream.begin();
  return stream;
}

/** Told what the transport tells, of the attempt that is under way. */
interface AttemptListener {
  opened(): void;
  /** `stream`: which the message came on. */
  came(message: Uint8Array, stream: MessageStream | undefined): void;
  ended(): void;
  failed(failure: CallFailure): void;
}

/** A class, because programs may have thousands of them open: its methods are made once. */
class StreamingCall<I, O> implements BrokerCallRequest<void>, AttemptListener, BrokerStream, LongStream {
  readonly target: Target;
  readonly timeoutMs: number;
  readonly #rpc: RpcMethod<I, O>;
  readonly #request: Partial<I>;
  readonly #listener: BrokerStreamListener<O>;
  readonly #brokers: Pick<BrokerClient, "call">;
  #pool: ConnectionPool | undefined;
  #connection: PooledConnection | undefined;
  // The one that calls went over when it was opened.
  #forCalls: PooledConnection | undefined;
  #call: Pick<BrokerCall<void>, "begin" | "cancel"> | undefined;
  // The one under way: a call is made again with another token, where there is one, until a message came.
  #attempt: Attempt | undefined;
  // Whether the call was answered, and the connection is ours to let go.
  #isAnswered = false;
  #isOpen = false;
  #isOver = false;
  #stopWaiting: (() => void) | undefined;

  constructor(
    brokers: Pick<BrokerClient, "call">,
    { target, rpc, request, timeoutMs }: BrokerStreamRequest<I, O>,
    listener: BrokerStreamListener<O>,
  ) {
    this.#brokers = brokers;
    this.target = target;
    this.timeoutMs = timeoutMs;
    this.#rpc = rpc;
    this.#request = request;
    this.#listener = listener;
  }

  begin(): void {
    this.#call = this.#brokers.call<void>(this);
    this.#call.begin();
  }

  lease(pool: ConnectionPool): Lease {
    this.#leave();
    this.#pool = pool;
    this.#connection = enterRoom(pool, this.target, this);
    return pool.lease(this.#connection.target);
  }

  move(): void {
    if (!this.#isOpen) {
      this.#leave();
      this.#call?.cancel();
      this.begin();
    }
  }

  taken(bytes: number): void {
    this.#attempt?.stream?.taken(bytes);
  }

  isLeftBehind(): boolean {
    // Where nothing has come yet, it is still the call's.
    this.#takeLease();
    const connection = this.#connection;
    if (connection?.current && freeOn(connection) <= 0 && this.#forCalls?.current === false) {
      // It has no room for calls that would show whether it is alive, and the one that they went over was not.
      this.#pool?.replace(connection);
    }
    return connection?.current === false;
  }

  get probe(): Target {
    const connection = this.#connection;
    return connection && !this.#isOver && freeOn(connection) > 0 ? connection.target : this.target;
  }

  cancel(): void {
    if (this.#isOver) {
      return;
    }
    this.#end();
    if (this.#isOpen) {
      // It was answered: that it is given up says nothing of the connection, however long it was silent.
      this.#takeLease();
    }
    if (this.#isAnswered) {
      this.#attempt?.stream?.cancel();
      this.#connection?.done();
    } else {
      this.#call?.cancel();
    }
  }

  send(transport: BrokerTransport, header: Metadata, call: BrokerCall<void>): MessageStream {
    if (!transport.stream) {
      throw new TypeError(`this transport has no streams, which ${this.#rpc.name} needs`);
    }
    const attempt = new Attempt(this, call);
    this.#attempt = attempt;
    this.#endWaiting();
    this.#stopWaiting = expireAfter(this.timeoutMs, () => {
      attempt.stream?.cancel();
      call.onFailure(new CallFailure("deadline", `${this.target.url} did not answer in time`));
    });
    const request = prefixed(this.#rpc.input.encode(this.#request));
    attempt.stream = transport.stream({ rpc: this.#rpc, request, header, timeoutMs: undefined }, attempt);
    return attempt.stream;
  }

  onSending(): void {}

  onAnswer(): void {
    this.#isAnswered = true;
  }

  onFailure(reason: unknown): void {
    if (!this.#isOver) {
      this.#end();
      this.#listener.onFailure(reason);
    }
  }

  opened(): void {
    this.#endWaiting();
    if (!this.#isOpen) {
      this.#isOpen = true;
      this.#forCalls = offerRoom(this.#pool as ConnectionPool, this.#connection as PooledConnection);
      this.#listener.onOpen();
    }
  }

  came(bytes: Uint8Array, stream: MessageStream | undefined): void {
    this.#takeLease();
    let message: O;
    try {
      message = this.#rpc.output.decode(bytes.subarray(prefixBytes));
    } catch (cause) {
      stream?.cancel();
      this.failed(
        new CallFailure("garbled", `${this.target.url} sent what is no message of ${this.#rpc.name}`, { cause }),
      );
      return;
    }
    // The listener may have given the stream up when it was told of a new connection.
    if (!this.#isOver) {
      this.#listener.onMessage(message, bytes.length);
    }
  }

  ended(): void {
    this.#takeLease();
    if (!this.#isOver) {
      this.#end();
      this.#connection?.done();
      this.#listener.onEnd();
    }
  }

  failed(failure: CallFailure): void {
    const call = this.#attempt?.call;
    const connection = this.#connection as PooledConnection;
    if (!this.#isAnswered) {
      call?.onFailure(failure);
    } else if (!this.#isOver) {
      const told = call?.understood(failure, connection);
      connection.done(told);
      this.onFailure(told);
    }
  }

  /** From here on the call is not made again. */
  #takeLease(): void {
    if (!this.#isAnswered) {
      this.#attempt?.call.onAnswer();
    }
  }

  #end(): void {
    this.#isOver = true;
    this.#leave();
    this.#endWaiting();
  }

  #leave(): void {
    this.#connection?.streams.delete(this);
  }

  /** The timer is not kept with a stream that may stay open for long. */
  #endWaiting(): void {
    this.#stopWaiting?.();
    this.#stopWaiting = undefined;
  }
}

/** Listens to the transport. */
class Attempt implements StreamListener {
  readonly #told: AttemptListener;
  readonly call: BrokerCall<void>;
  /** A stream that fails at once has none yet. */
  stream: MessageStream | undefined;

  constructor(told: AttemptListener, call: BrokerCall<void>) {
    this.#told = told;
    this.call = call;
  }

  onOpen(): void {
    this.#told.opened();
  }

  onMessage(message: Uint8Array): void {
    this.#told.came(message, this.stream);
  }

  onEnd(): void {
    this.#told.ended();
  }

  onFailure(failure: CallFailure): void {
    this.#told.failed(failure);
  }
}
