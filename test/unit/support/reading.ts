import type { MessageStream, StreamingTransport } from "../../../src/transport/broker-transport.ts";
import type { CallFailure } from "../../../src/transport/call-failure.ts";
import { prefixed } from "../../../src/transport/grpc/messages.ts";
import { receiveMessages } from "../../../src/wire/delivered-message.ts";

/** A stream and the listener events recorded so far. */
export interface Reading {
  /** `open`, the length of each message without its prefix, and `end` or the kind of the failure. */
  readonly told: (string | number)[];
  failure: CallFailure | undefined;
  readonly stream: MessageStream;
  /** Resolves when the stream ends or fails. */
  readonly over: Promise<void>;
}

export interface ReadingOptions {
  consumerId?: bigint;
  header?: Headers;
  timeoutMs?: number;
  /** Default: marks each message as consumed immediately. */
  onMessage?(message: Uint8Array, stream: MessageStream): void;
}

/** Opens a stream of messages. */
export function read(transport: StreamingTransport, options: ReadingOptions = {}): Reading {
  const {
    consumerId = 1n,
    header = new Headers(),
    timeoutMs,
    onMessage = ({ length }, stream) => stream.taken(length),
  } = options;
  const told: Reading["told"] = [];
  let resolve = () => {};
  const over = new Promise<void>((done) => {
    resolve = done;
  });
  const reading = { told, failure: undefined as CallFailure | undefined, over };
  const request = prefixed(receiveMessages.input.encode({ consumerId }));
  const stream = transport.stream(
    { rpc: receiveMessages, request, header, timeoutMs },
    {
      onOpen: () => void told.push("open"),
      onMessage(message) {
        told.push(message.length - 5);
        onMessage(message, stream);
      },
      onEnd() {
        told.push("end");
        resolve();
      },
      onFailure(failure) {
        told.push(failure.kind);
        reading.failure = failure;
        resolve();
      },
    },
  );
  return Object.assign(reading, { stream });
}

/** Returns a message of `length` zero bytes, with its gRPC prefix. */
export function messageOf(length: number): Uint8Array {
  const bytes = new Uint8Array(5 + length);
  new DataView(bytes.buffer).setUint32(1, length);
  return bytes;
}
