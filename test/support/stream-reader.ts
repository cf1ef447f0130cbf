import type { MessageStream, StreamingTransport } from "../../src/transport/broker-transport.ts";
import type { CallFailure } from "../../src/transport/call-failure.ts";
import { frameMessage } from "../../src/transport/grpc/messages.ts";
import { receiveMessages } from "../../src/wire/delivered-message.ts";

/** A stream and the listener events recorded so far. */
export interface StreamReader {
  /** `open`, the length of each message without its prefix, and `end` or the kind of the failure. */
  readonly events: (string | number)[];
  failure: CallFailure | undefined;
  readonly stream: MessageStream;
  /** Resolves when the stream ends or fails. */
  readonly ended: Promise<void>;
}

export interface ReadOptions {
  consumerId?: bigint;
  header?: Headers;
  /** Default: marks each message as consumed immediately. */
  onMessage?(message: Uint8Array, stream: MessageStream): void;
}

/** Opens a stream of messages. */
export function read(transport: StreamingTransport, options: ReadOptions = {}): StreamReader {
  const {
    consumerId = 1n,
    header = new Headers(),
    onMessage = ({ length }, stream) => stream.release(length),
  } = options;
  const events: StreamReader["events"] = [];
  let resolve = () => {};
  const ended = new Promise<void>((done) => {
    resolve = done;
  });
  const reader = { events, failure: undefined as CallFailure | undefined, ended };
  const request = frameMessage(receiveMessages.input.encode({ consumerId }));
  const stream = transport.stream(
    { rpc: receiveMessages, request, header },
    {
      onOpen: () => void events.push("open"),
      onMessage(message) {
        events.push(message.length - 5);
        onMessage(message, stream);
      },
      onEnd() {
        events.push("end");
        resolve();
      },
      onFailure(failure) {
        events.push(failure.kind);
        reader.failure = failure;
        resolve();
      },
    },
  );
  return Object.assign(reader, { stream });
}

/** Returns a message of `length` zero bytes, with its gRPC prefix. */
export function messageOf(length: number): Uint8Array {
  const bytes = new Uint8Array(5 + length);
  new DataView(bytes.buffer).setUint32(1, length);
  return bytes;
}
