import {
  create,
  type DescMessage,
  type DescMethodServerStreaming,
  type DescMethodUnary,
  fromBinary,
  type Message,
  type MessageShape,
  toBinary,
} from "@bufbuild/protobuf";
import { BinaryWriter, WireType } from "@bufbuild/protobuf/wire";
import type { Transport } from "@connectrpc/connect";
import { createAsyncIterable } from "@connectrpc/connect/protocol";
import { type ProducerRequest, SchemaReferenceSchema } from "../../../gen/danube/danube_api_pb.ts";
import { errorText, syncResult } from "../../lib/user-callbacks.ts";
import { maxTimeoutMs, prefixBytes, type StreamingTransport } from "../broker-transport.ts";
import { CallFailure, isAnswer } from "../call-failure.ts";
import { prefixed } from "../grpc/messages.ts";
import { promisedStream } from "../grpc/promised-stream.ts";
import { methodOf } from "./methods.ts";
import { createResponseTimers } from "./response-timer.ts";

/** A closable Connect transport whose calls reject with {@link CallFailure}. */
export interface ConnectTransport extends Transport {
  close(): void;
}

/**
 * Milliseconds added to the timeout that is passed to Connect. After the process stalls, Connect's timer would
 * otherwise fire before pending responses are read. Connect's timeout also covers transports that ignore the abort
 * signal, and limits how long a call waits behind incoming messages.
 */
const laterMs = 10_000;

/**
 * Adapts a Connect transport, converting between encoded bytes and message objects. Used for interceptors, node:http2
 * and custom transports.
 */
export function overConnect(transport: ConnectTransport, url: string): StreamingTransport {
  const timers = createResponseTimers();
  return {
    unary({ rpc, request, header, timeoutMs }, listener) {
      const ended = new AbortController();
      let over = false;
      const stopWaiting = timers.start(timeoutMs, () => {
        cancel();
        listener.onFailure(new CallFailure("deadline", `${url} did not respond in time`));
      });
      function cancel(): void {
        over = true;
        stopWaiting(false);
        ended.abort();
      }
      /** Stops the timer and returns whether the caller is still waiting for the result. */
      function end(isAnswered: boolean): boolean {
        stopWaiting(isAnswered);
        return !over;
      }
      async function call(): Promise<Uint8Array> {
        const method = methodOf<DescMethodUnary>(rpc);
        const message = unmistakable(decoded(method.input, request));
        const answer = await transport.unary(method, ended.signal, later(timeoutMs), [...header], message);
        return encoded(method.output, answer);
      }
      call().then(
        (answer) => end(true) && listener.onAnswer(answer),
        (reason) => end(isAnswer(reason)) && listener.onFailure(reason),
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
          timers.onMessage();
          const full = onMessage(encoded(method.output, { message }));
          if (full) {
            await full;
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

function later(timeoutMs: number): number {
  return Math.min(maxTimeoutMs, timeoutMs + laterMs);
}

/** Decodes a copy of the request, so that interceptors cannot access the shared buffer, which holds other messages. */
function decoded<I extends DescMessage>(input: I, request: Uint8Array): MessageShape<I> {
  return fromBinary(input, request.slice(prefixBytes));
}

/** Encodes a response message. Throws if a custom transport or an interceptor returned an invalid value. */
function encoded(output: DescMessage, answer: { message: unknown } | undefined): Uint8Array {
  try {
    return prefixed(toBinary(output, syncResult((answer as { message: MessageShape<DescMessage> }).message)));
  } catch (cause) {
    throw new CallFailure("garbled", `the response is not a valid ${output.typeName}: ${errorText(cause)}`, { cause });
  }
}

/**
 * Restores the field that protobuf-es drops when it decodes a CreateProducer request. The request sets two fields of
 * the version oneof, so that Danube 0.5 brokers cannot misread it (see registry/registry-client.ts). protobuf-es keeps
 * only the last of the two fields.
 */
function unmistakable<M extends Message>(message: M): M {
  const { schemaRef } = message as Partial<ProducerRequest>;
  if (message.$typeName !== "danube.ProducerRequest" || !schemaRef || schemaRef.versionRef.case === undefined) {
    return message;
  }
  const { subject, versionRef } = schemaRef;
  if (versionRef.case === "pinnedVersion") {
    return message;
  }
  const { useLatest, minVersion } = SchemaReferenceSchema.field;
  const [field, value] = versionRef.case === "minVersion" ? [minVersion, versionRef.value] : [useLatest, 1];
  const both = create(SchemaReferenceSchema, { subject, versionRef: { case: "pinnedVersion", value: 1 } });
  // Unknown fields are serialized after known fields.
  both.$unknown = [{ no: field.number, wireType: WireType.Varint, data: new BinaryWriter().uint32(value).finish() }];
  return { ...message, schemaRef: both };
}
