import {
  type DescMessage,
  type DescMethodServerStreaming,
  type DescMethodUnary,
  fromBinary,
  type MessageShape,
  toBinary,
} from "@bufbuild/protobuf";
import { createContextKey, createContextValues, type Interceptor, type Transport } from "@connectrpc/connect";
import { createAsyncIterable } from "@connectrpc/connect/protocol";
import { copyBytes } from "../../lib/bytes.ts";
import { now } from "../../lib/time.ts";
import { expireAfter } from "../../lib/timeout.ts";
import { errorText, syncResult } from "../../lib/user-callbacks.ts";
import { type Metadata, maxTimeoutMs, prefixBytes, type StreamingTransport } from "../broker-transport.ts";
import { CallFailure, isStatusFailure } from "../call-failure.ts";
import { createAsyncStream } from "../grpc/async-stream.ts";
import { frameMessage } from "../grpc/messages.ts";
import { CallController } from "./call-controller.ts";
import { methodOf } from "./methods.ts";

/** A closable Connect transport whose calls reject with {@link CallFailure}. */
export interface ConnectTransport extends Transport {
  close(): void;
  /** Replaces `unary` in a transport that decodes the request only if an interceptor reads it. */
  encodedUnary?(call: EncodedCall): Promise<{ message: unknown }>;
}

/** A unary call with an encoded request. */
export interface EncodedCall {
  readonly method: DescMethodUnary;
  /** The message, including its prefix. The caller may reuse the buffer once the call has ended. */
  readonly request: Uint8Array;
  readonly header: Metadata;
  readonly timeoutMs: number | undefined;
  /** Cancels the call. The transport may also abort it, once the call has ended or timed out. */
  readonly controller: CallController;
}

/**
 * Milliseconds added to the timeout that is passed to Connect. After the process stalls, Connect's timer would
 * otherwise fire before pending responses are read. Connect's timeout also covers transports that ignore the abort
 * signal, and limits how long a call waits behind incoming messages.
 */
const timeoutMarginMs = 10_000;

const onSentKey = createContextKey<(() => void) | undefined>(undefined);

/** As the last interceptor, calls the `onSent` of a stream's request. */
export const reportSent: Interceptor = (next) => (request) => {
  // An earlier interceptor may have built a request without these fields.
  if (!request.signal?.aborted) {
    request.contextValues?.get(onSentKey)?.();
  }
  return next(request);
};

/**
 * Adapts a Connect transport, converting between encoded bytes and message objects. Used for interceptors, node:http2
 * and custom transports.
 *
 * @param reportsSent Whether the transport uses {@link reportSent}. Otherwise, a request counts as sent immediately.
 */
export function fromConnectTransport(
  transport: ConnectTransport,
  url: string,
  reportsSent = false,
): StreamingTransport {
  const timers = createResponseTimers();
  const decodingUnary = ({ method, request, header, timeoutMs, controller }: EncodedCall) =>
    transport.unary(method, controller.signal, timeoutMs, [...header], decodeCopy(method.input, request));
  const unary = transport.encodedUnary ?? decodingUnary;
  return {
    unary({ rpc, request, header, timeoutMs }, listener) {
      const controller = new CallController();
      let isCanceled = false;
      const stopTimer = timers.start(timeoutMs, () => {
        cancel();
        listener.onFailure(new CallFailure("deadline", `${url} did not respond in time`));
      });
      function cancel(): void {
        isCanceled = true;
        stopTimer(false);
        controller.abort();
      }
      /** Stops the timer and returns whether the caller is still waiting for the result. */
      function end(hasResponded: boolean): boolean {
        stopTimer(hasResponded);
        return !isCanceled;
      }
      async function call(): Promise<Uint8Array> {
        const method = methodOf<DescMethodUnary>(rpc);
        const response = await unary({ method, request, header, timeoutMs: withTimeoutMargin(timeoutMs), controller });
        return encodeResponse(method.output, response);
      }
      call().then(
        (response) => end(true) && listener.onResponse(response),
        (reason) => end(isStatusFailure(reason)) && listener.onFailure(reason),
      );
      return { cancel };
    },
    stream({ rpc, request, header, onSent }, listener) {
      return createAsyncStream(listener, async ({ signal, onOpen, onMessage }) => {
        const method = methodOf<DescMethodServerStreaming>(rpc);
        const messages = [decodeCopy(method.input, request)];
        // An interceptor that repeats the call, for example with a new token, reads the request again.
        const input = { [Symbol.asyncIterator]: () => createAsyncIterable(messages)[Symbol.asyncIterator]() };
        const context = onSent && createContextValues().set(onSentKey, onSent);
        if (!reportsSent) {
          onSent?.();
        }
        const response = await transport.stream(method, signal, undefined, [...header], input, context);
        onOpen();
        for await (const message of response.message) {
          timers.onMessage();
          const backpressure = onMessage(encodeResponse(method.output, { message }));
          if (backpressure) {
            await backpressure;
          }
          if (signal.aborted) {
            // The transport may ignore the signal.
            return;
          }
        }
      });
    },
    close: () => transport.close(),
  };
}

function withTimeoutMargin(timeoutMs: number): number {
  return Math.min(maxTimeoutMs, timeoutMs + timeoutMarginMs);
}

/** Decodes a copy of the request, so that interceptors cannot access the shared buffer, which holds other messages. */
function decodeCopy<I extends DescMessage>(input: I, request: Uint8Array): MessageShape<I> {
  return decodeRequest(input, copyBytes(request));
}

/** Decodes a request that includes its prefix. The message's byte fields are views into `request`. */
export function decodeRequest<I extends DescMessage>(input: I, request: Uint8Array): MessageShape<I> {
  return fromBinary(input, request.subarray(prefixBytes));
}

/** Encodes a response message. Throws if a custom transport or an interceptor returned an invalid value. */
function encodeResponse(output: DescMessage, response: { message: unknown } | undefined): Uint8Array {
  try {
    return frameMessage(toBinary(output, syncResult((response as { message: MessageShape<DescMessage> }).message)));
  } catch (cause) {
    throw new CallFailure("garbled", `the response is not a valid ${output.typeName}: ${errorText(cause)}`, { cause });
  }
}

/**
 * Times the responses of a transport that cannot observe its connection. A response may be queued behind the messages
 * of subscriptions. A call therefore keeps waiting while those arrive, unless a later call has been answered.
 */
interface ResponseTimers {
  /** Runs `expire` when the call times out. The returned function stops the timer. */
  start(timeoutMs: number, expire: () => void): (hasResponded: boolean) => void;
  /** Records a message on a stream. */
  onMessage(): void;
}

function createResponseTimers(): ResponseTimers {
  let lastStartedId = 0;
  let lastRespondedId = 0;
  let lastMessageAt = Number.NEGATIVE_INFINITY;

  return {
    start(timeoutMs, expire) {
      const callId = ++lastStartedId;
      let stop = expireAfter(check, timeoutMs);

      function check(): void {
        const remainingMs = lastMessageAt + timeoutMs - now();
        if (lastRespondedId < callId && remainingMs > 0) {
          stop = expireAfter(check, remainingMs);
        } else {
          expire();
        }
      }

      return (hasResponded) => {
        stop();
        if (hasResponded) {
          lastRespondedId = Math.max(lastRespondedId, callId);
        }
      };
    },
    onMessage() {
      lastMessageAt = now();
    },
  };
}
