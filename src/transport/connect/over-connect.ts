import type { DescMessage, DescMethodServerStreaming, DescMethodUnary } from "@bufbuild/protobuf";
import { fromBinary, type MessageShape, toBinary } from "@bufbuild/protobuf";
import type { Transport } from "@connectrpc/connect";
import { createAsyncIterable } from "@connectrpc/connect/protocol";
import { expireAfter } from "../../lib/expiry.ts";
import { errorText, syncResult } from "../../lib/user-callbacks.ts";
import { maxTimeoutMs, prefixBytes, type StreamingTransport } from "../broker-transport.ts";
import { CallFailure } from "../call-failure.ts";
import { prefixed } from "../grpc/messages.ts";
import { promisedStream } from "../grpc/promised-stream.ts";
import { methodOf } from "./methods.ts";
import { unmistakable } from "./unmistakable.ts";

/** A Connect transport with an end, whose calls reject with {@link CallFailure}. */
export interface ConnectTransport extends Transport {
  close(): void;
}

/**
 * Connect's own time-out comes so many milliseconds after ours: in a process that was held up, it would come before answers that are
 * there. It is left for transports that do not end when they are told to.
 */
const laterMs = 10_000;

/**
 * A way to a broker over a Connect transport: with interceptors, over node:http2, or by one of the user's own. What the client has as
 * bytes is a message there.
 */
export function overConnect(transport: ConnectTransport, url: string): StreamingTransport {
  return {
    unary({ rpc, request, header, timeoutMs }, listener) {
      const ended = new AbortController();
      let over = false;
      const stopWaiting = expireAfter(timeoutMs, () => {
        cancel();
        listener.onFailure(new CallFailure("deadline", `${url} did not answer in time`));
      });
      function cancel(): void {
        over = true;
        stopWaiting();
        ended.abort();
      }
      /** Whether the caller still waits for what came of it. */
      function end(): boolean {
        stopWaiting();
        return !over;
      }
      async function call(): Promise<Uint8Array> {
        const method = methodOf<DescMethodUnary>(rpc);
        const message = unmistakable(decoded(method.input, request));
        const answer = await transport.unary(method, ended.signal, later(timeoutMs), [...header], message);
        return encoded(method.output, answer);
      }
      call().then(
        (answer) => end() && listener.onAnswer(answer),
        (reason) => end() && listener.onFailure(reason),
      );
      return { cancel };
    },
    stream({ rpc, request, header, timeoutMs }, listener) {
      return promisedStream(url, timeoutMs, listener, async ({ signal, onOpen, onMessage }) => {
        const method = methodOf<DescMethodServerStreaming>(rpc);
        const messages = [decoded(method.input, request)];
        const backstopMs = timeoutMs === undefined ? undefined : later(timeoutMs);
        const answer = await transport.stream(method, signal, backstopMs, [...header], createAsyncIterable(messages));
        onOpen();
        for await (const message of answer.message) {
          const full = onMessage(encoded(method.output, { message }));
          if (full) {
            await full;
          }
          if (signal.aborted) {
            // Whether the transport takes note of the signal or not.
            return;
          }
        }
      });
    },
    close: () => transport.close(),
  };
}

function later(timeoutMs: number): number {
  return Math.min(maxTimeoutMs, timeoutMs + laterMs);
}

/** A copy: interceptors get hold of it, and around it lie other messages. */
function decoded<I extends DescMessage>(input: I, request: Uint8Array): MessageShape<I> {
  return fromBinary(input, request.slice(prefixBytes));
}

/** What a transport of the user's, or an interceptor, gives may be anything. */
function encoded(output: DescMessage, answer: { message: unknown } | undefined): Uint8Array {
  try {
    return prefixed(toBinary(output, syncResult((answer as { message: MessageShape<DescMessage> }).message)));
  } catch (cause) {
    throw new CallFailure("garbled", `the answer is no ${output.typeName}: ${errorText(cause)}`, { cause });
  }
}
