import type { RpcMethod } from "../wire/rpc.ts";
import type { CallFailure } from "./call-failure.ts";
import type { BrokerTransportOptions } from "./transport-options.ts";
/** The bytes of a gRPC message before it: whether it is compressed, and its length. */
export const prefixBytes = 5;

/** Nothing a broker answers is near this. */
export const maxReceiveBytes: number = 64 * 1024 * 1024;

/** gRPC writes a time-out with eight digits at most. */
export const maxTimeoutMs = 99_999_999;

/** Request metadata, as pairs of a lowercase name and a value. Not `Headers`, whose first use makes Node load all of `fetch`. */
export type Metadata = Iterable<[name: string, value: string]>;

/** A unary call, in bytes. */
export interface UnaryRequest {
  rpc: RpcMethod;
  /** The encoded message, behind its gRPC prefix of five bytes. After `onAnswer` another one may lie in these bytes. */
  request: Uint8Array;
  /** The metadata. May be kept, and is not to be changed after. */
  header: Metadata;
  /** Milliseconds until the call is given up, with a {@link CallFailure} of kind `"deadline"`. */
  timeoutMs: number;
}

/** Told once what a call came to; perhaps before the function that begins it has returned. Must not throw. */
export interface UnaryListener {
  /** The encoded message of the answer, behind its prefix. */
  onAnswer(answer: Uint8Array): void;
  /** Why there is none. */
  onFailure(failure: CallFailure): void;
}

/** A call under way. */
export interface Cancelable {
  /** Gives it up: its listener is told nothing more. */
  cancel(): void;
}

/** A call that is answered with a stream of messages, in bytes. */
export interface StreamRequest extends Omit<UnaryRequest, "timeoutMs"> {
  /** Milliseconds until the stream is given up, with a {@link CallFailure} of kind `"deadline"`. `undefined`: it may stay open. */
  timeoutMs: number | undefined;
}

/** Told what comes on a stream, in order; a failure perhaps before the function that begins it has returned. Must not throw. */
export interface StreamListener {
  /** The broker begins to answer. Some servers do so before they look whether they refuse the call. */
  onOpen(): void;
  /** An encoded message, behind its prefix. */
  onMessage(message: Uint8Array): void;
  /** The stream ended as it should. Nothing follows. */
  onEnd(): void;
  /** It ended otherwise. Nothing follows. */
  onFailure(failure: CallFailure): void;
}

/** A stream under way. */
export interface MessageStream extends Cancelable {
  /** The reader is done with so many bytes of what `onMessage` gave. The broker sends about a MiB more than was taken, or one message. */
  taken(bytes: number): void;
}

/** A way to one broker. Without promises, which would be most of what a call costs. */
export interface BrokerTransport {
  /** Makes a call. Throws for metadata that cannot be sent. */
  unary(call: UnaryRequest, listener: UnaryListener): Cancelable;
  /** Opens a stream. Throws for metadata that cannot be sent. Left out where an entry point has nothing that reads streams. */
  stream?(call: StreamRequest, listener: StreamListener): MessageStream;
  /**
   * For how long calls have waited since the broker was heard last, in milliseconds: of transports that ask a silent one for signs of life. One
   * that gives them is slow, and its connection is well.
   */
  silentMs?(): number;
  /** Ends the connection and every call on it. */
  close(): void;
}

export type StreamingTransport = BrokerTransport & Required<Pick<BrokerTransport, "stream">>;

/** Makes the transport for a broker's URL (`http://host:port`, `https://host:port`). Does no I/O yet. */
export type CreateTransport = (url: string, options: BrokerTransportOptions) => BrokerTransport;

export type CreateStreamingTransport = (url: string, options: BrokerTransportOptions) => StreamingTransport;
