import type { UniversalClientResponse } from "@connectrpc/connect/protocol";
import { validateTrailer } from "@connectrpc/connect/protocol-grpc";
import { CallFailure } from "../call-failure.ts";
import { toConnectError } from "../connect/connect-errors.ts";
import { createMessageSplitter } from "../grpc/messages.ts";
import { unknownCoding } from "../grpc/status.ts";
import { contentType } from "./unary-answer.ts";

/** An answer over HTTP/2 on its way to Connect, which reads it as fast as it likes. */
export interface IncomingAnswer {
  readonly trailer: Headers;
  /** What Connect is given when the header has come. `onTaken`: it has read so many bytes. */
  begin(status: number, header: Headers, onTaken: (bytes: number) => void): UniversalClientResponse;
  push(bytes: Uint8Array): void;
  end(): void;
  fail(reason: unknown): void;
}

/** `cancel`: Connect does not want the rest. */
export function createIncomingAnswer(url: string, cancel: () => void): IncomingAnswer {
  const chunks: Uint8Array[] = [];
  const messages = createMessageSplitter({});
  const trailer = new Headers();
  let ended = false;
  let failure: { reason: unknown } | undefined;
  let wake = () => {};

  async function* body(header: Headers, onTaken: (bytes: number) => void): AsyncGenerator<Uint8Array> {
    try {
      for (;;) {
        const chunk = chunks.shift();
        if (chunk) {
          yield chunk;
          onTaken(chunk.length);
        } else if (failure) {
          throw failure.reason;
        } else if (ended) {
          if (!messages.isWhole()) {
            // What the broker says of it comes first. Connect would say INVALID_ARGUMENT, as if the caller were to blame.
            validateTrailer(trailer, header);
            throw toConnectError(new CallFailure("garbled", `${url} ended its answer within a message`));
          }
          return;
        } else {
          await new Promise<void>((resolve) => {
            wake = resolve;
          });
        }
      }
    } finally {
      if (!ended && !failure) {
        cancel();
      }
    }
  }

  return {
    trailer,
    begin(status, header, onTaken) {
      // Connect is stricter than gRPC. It still refuses a message that is compressed.
      if (!unknownCoding(url, header.get("grpc-encoding"))) {
        header.delete("grpc-encoding");
      }
      if (contentType.test(header.get("content-type") ?? "")) {
        header.set("content-type", "application/grpc");
      }
      return { status, header, body: body(header, onTaken), trailer };
    },
    push(bytes) {
      messages.push(bytes);
      chunks.push(bytes);
      wake();
    },
    end() {
      ended = true;
      wake();
    },
    fail(reason) {
      failure ??= ended ? undefined : { reason };
      wake();
    },
  };
}
