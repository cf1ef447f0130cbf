import type { RpcMethod } from "../wire/rpc.ts";
import type { CallFailure } from "./call-failure.ts";
import type { BrokerTransportOptions } from "./transport-options.ts";
/** Size of the prefix before each gRPC message: the compression flag and the length. */
export const prefixBytes = 5;

/** Maximum size of a response, in bytes. This limit is far larger than any response that a broker sends. */
export const maxReceiveBytes: number = 64 * 1024 * 1024;

/** Maximum call timeout in milliseconds. The `grpc-timeout` header holds at most eight digits. */
export const maxTimeoutMs = 99_999_999;

/**
 * Request metadata, as pairs of a lowercase name and a value. The `Headers` class is avoided, because its first use
 * makes Node load the entire `fetch` implementation.
 */
export type Metadata = Iterable<[name: string, value: string]>;

/** An encoded unary request. */
export interface UnaryRequest {
  rpc: RpcMethod;
  /**
   * The encoded message, including its five-byte gRPC prefix. The caller may reuse the buffer after `onResponse` is
   * called.
   */
  request: Uint8Array;
  /** Request metadata. The transport may retain it, so the caller must not modify it afterwards. */
  header: Metadata;
  /** Timeout in milliseconds, after which the call fails with a {@link CallFailure} of kind `"deadline"`. */
  timeoutMs: number;
  /** How long the caller may wait in total, including the time that a slow link needs. Default: `timeoutMs`. */
  limitMs?: number | undefined;
  /**
   * Identify the source of a message. Messages are paced to the speed of the link, and their sources take turns. All
   * other calls are sent ahead of them.
   */
  producer?: object | undefined;
  partition?: object | undefined;
}

/** Receives the result of a call exactly once, possibly synchronously. Its methods must not throw. */
export interface UnaryListener {
  /** Called with the encoded response message, including its prefix. */
  onResponse(response: Uint8Array): void;
  /** Called if the call fails. */
  onFailure(failure: CallFailure): void;
  /** Called when a call that was queued is sent. Only transports without `silentMs` need to report this. */
  onStart?(): void;
}

/** A call in flight. */
export interface Cancelable {
  /** Cancels the call. Its listener receives no further events. */
  cancel(): void;
}

/** A unary call in flight. */
export interface UnaryCallHandle extends Cancelable {
  /** Whether the request is still incomplete, so that the broker cannot have processed it. */
  isUnsent?(): boolean;
  /** Whether the call is waiting for the link rather than for the broker. */
  isDelayed?(): boolean;
}

/** An encoded server-streaming request. A stream has no deadline. */
export interface StreamRequest extends Omit<UnaryRequest, "timeoutMs" | "limitMs" | "producer" | "partition"> {
  /** Called whenever the request has passed the interceptors. Only the transports that browsers use call it. */
  onSent?: (() => void) | undefined;
}

/** Receives the events of a stream in order. A failure may be reported synchronously. Its methods must not throw. */
export interface StreamListener {
  /** Called when the response headers arrive. Some servers send them before they decide whether to reject the call. */
  onOpen(): void;
  /** Called with each encoded message, including its prefix. */
  onMessage(message: Uint8Array): void;
  /** Called when the stream ends successfully. No events follow. */
  onEnd(): void;
  /** Called when the stream fails. No events follow. */
  onFailure(failure: CallFailure): void;
}

/** An open response stream. */
export interface MessageStream extends Cancelable {
  /**
   * Releases flow-control credit after the reader has consumed `bytes` bytes of the messages passed to `onMessage`. The
   * broker can send about 1 MiB, or one larger message, ahead of the reader.
   */
  release(bytes: number): void;
}

/** A transport to one broker. It uses callbacks, because the overhead of promises would dominate the cost of a call. */
export interface BrokerTransport {
  /** Starts a unary call. Throws if the metadata is invalid. */
  unary(call: UnaryRequest, listener: UnaryListener): UnaryCallHandle;
  /** Opens a stream. Throws if the metadata is invalid. Omitted in entry points that never read streams. */
  stream?(call: StreamRequest, listener: StreamListener): MessageStream;
  /**
   * Returns how many milliseconds pending calls have waited since data last arrived from the broker. Implemented only
   * by transports that send keepalive pings. Ping responses count as data, so a slow broker with a healthy connection
   * is not reported as unresponsive.
   */
  silentMs?(): number;
  /** Whether calls may use separate sockets, so that a response on one says nothing about the others. */
  isPooled?(): boolean;
  /** Whether the link is making progress with a backlog. Implemented by transports that pace their calls. */
  isTransferring?(): boolean;
  /**
   * Runs `callback` once the data that the broker has already sent has arrived, or has stopped arriving. A call whose
   * `timeoutMs` has expired waits for this, because its response may be queued behind that data. May run `callback`
   * synchronously. Returns a function that cancels the wait.
   */
  afterIncoming?(timeoutMs: number, callback: () => void): () => void;
  /** Closes the connection and fails all calls on it. */
  close(): void;
}

export type StreamingTransport = BrokerTransport & Required<Pick<BrokerTransport, "stream">>;

/** Creates the transport for a broker URL (`http://host:port` or `https://host:port`). Performs no I/O. */
export type CreateTransport = (url: string, options: BrokerTransportOptions) => BrokerTransport;

export type CreateStreamingTransport = (url: string, options: BrokerTransportOptions) => StreamingTransport;
