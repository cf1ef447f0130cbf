import type { UniversalClientResponse } from "@connectrpc/connect/protocol";
import { validateTrailer } from "@connectrpc/connect/protocol-grpc";
import { CallFailure } from "../call-failure.ts";
import { toConnectError } from "../connect/connect-errors.ts";
import { grpcContentTypePattern } from "../grpc/content-type.ts";
import { createMessageSplitter, type MessageSplitter } from "../grpc/messages.ts";
import { detectUnknownEncoding } from "../grpc/status.ts";

/** Buffers an HTTP/2 response, which Connect reads at its own pace. */
export interface IncomingResponse {
  readonly trailer: Headers;
  /** Creates the response for Connect once the headers arrive. `onConsumed` reports how many bytes Connect has read. */
  begin(status: number, header: Headers, onConsumed: (bytes: number) => void): UniversalClientResponse;
  push(bytes: Uint8Array): void;
  end(): void;
  fail(reason: unknown): void;
}

/** Creates a response buffer. `cancel` is called if Connect stops reading early. */
export function createIncomingResponse(url: string, cancel: () => void): IncomingResponse {
  const chunks: Uint8Array[] = [];
  const messages = createMessageSplitter({});
  const trailer = new Headers();
  let ended = false;
  let failure: { reason: unknown } | undefined;
  let wake = () => {};

  async function* readBody(header: Headers, onConsumed: (bytes: number) => void): AsyncGenerator<Uint8Array> {
    try {
      for (;;) {
        const chunk = chunks.shift();
        if (chunk) {
          yield chunk;
          onConsumed(chunk.length);
        } else if (failure) {
          throw failure.reason;
        } else if (ended) {
          checkComplete(url, messages, header, trailer);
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
    begin(status, header, onConsumed) {
      normalizeHeader(url, header);
      return { status, header, body: readBody(header, onConsumed), trailer };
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

/** Rewrites the response headers that gRPC allows, but that Connect would reject. */
export function normalizeHeader(url: string, header: Headers): void {
  // Remove a known `grpc-encoding`, because Connect is stricter about this header than gRPC requires. Connect still
  // rejects compressed messages.
  if (!detectUnknownEncoding(url, header.get("grpc-encoding"))) {
    header.delete("grpc-encoding");
  }
  if (grpcContentTypePattern.test(header.get("content-type") ?? "")) {
    header.set("content-type", "application/grpc");
  }
}

/** Throws if a response has ended within a message. */
export function checkComplete(url: string, messages: MessageSplitter, header: Headers, trailer: Headers): void {
  if (!messages.isAtBoundary()) {
    // An error status from the broker takes precedence over the truncation error. Connect would report a truncated
    // message as INVALID_ARGUMENT, which wrongly blames the caller.
    validateTrailer(trailer, header);
    throw toConnectError(new CallFailure("garbled", `the response from ${url} has a truncated message`));
  }
}
