import { Code, ConnectError } from "@connectrpc/connect";
import { onAbort } from "../../lib/abort.ts";
import { prefixBytes } from "../../transport/broker-transport.ts";
import { toFields, toHeaders } from "../../transport/grpc/header-fields.ts";
import { createMessageSplitter, frameMessage } from "../../transport/grpc/messages.ts";
import type { HeaderFields } from "../../transport/http2/fields.ts";
import { brokerUnreachable } from "../cluster/proxy.ts";
import type { Exchange, RequestHandler } from "../http2/exchange.ts";

/** A running broker that the gateway can forward calls to. */
export interface Upstream {
  readonly handler: RequestHandler;
  /** Aborts when the broker is killed. */
  readonly killSignal: AbortSignal;
}

export interface ForwardedRequest {
  path: string;
  header: Headers;
  message: Uint8Array;
  /** Aborts when the client disconnects. */
  signal: AbortSignal;
  /** Called when the broker sends response headers without a status. */
  onOpen?(): void;
}

/** Makes a gRPC call to an in-process broker and yields the response messages. Throws a `ConnectError` on failure. */
export async function* forwardCall(
  upstream: Upstream | undefined,
  request: ForwardedRequest,
): AsyncGenerator<Uint8Array> {
  if (!upstream) {
    throw brokerUnavailable();
  }
  const exchange = new ForwardedExchange(request);
  const listeners = [request.signal, upstream.killSignal].map((signal) =>
    onAbort(signal, () => exchange.dropConnection()),
  );
  try {
    upstream.handler(exchange);
    yield* exchange.messages();
  } finally {
    for (const remove of listeners) {
      remove?.();
    }
    exchange.dropConnection();
  }
}

function brokerUnavailable(): ConnectError {
  return new ConnectError(brokerUnreachable, Code.Unavailable);
}

/** Buffers the output of a broker's handler for `messages()`. */
class ForwardedExchange implements Exchange {
  readonly path: string;
  readonly fields: HeaderFields;
  readonly body: Uint8Array;
  onAbort: () => void = () => {};
  onSent: () => void = () => {};
  readonly #onOpen: (() => void) | undefined;
  readonly #unread: Uint8Array[] = [];
  readonly #splitter = createMessageSplitter({
    onMessage: (message) => this.#unread.push(message.subarray(prefixBytes)),
  });
  #result: { error: ConnectError | undefined } | undefined;
  #wakeReader: (() => void) | undefined;

  constructor({ path, header, message, onOpen }: ForwardedRequest) {
    const grpcHeader = new Headers(header);
    grpcHeader.set("content-type", "application/grpc");
    this.path = path;
    this.fields = [":method", "POST", ":path", path, ...toFields(grpcHeader)];
    this.body = frameMessage(message);
    this.#onOpen = onOpen;
  }

  async *messages(): AsyncGenerator<Uint8Array> {
    while (this.#unread.length > 0 || !this.#result) {
      const message = this.#unread.shift();
      if (message) {
        yield message;
        this.onSent();
      } else {
        await new Promise<void>((resolve) => (this.#wakeReader = resolve));
      }
    }
    if (this.#result.error) {
      throw this.#result.error;
    }
  }

  isEnded(): boolean {
    return this.#result !== undefined;
  }

  respond(fields: HeaderFields, end = false): void {
    if (end) {
      this.end(fields);
    } else if (!this.isEnded()) {
      this.#onOpen?.();
    }
  }

  /**
   * Buffers a body chunk. Always returns `false`, which makes the broker wait for `onSent`. This propagates
   * backpressure from a slow client.
   */
  write(bytes: Uint8Array): boolean {
    if (!this.isEnded()) {
      this.#splitter.push(bytes);
      this.#wakeReader?.();
    }
    return false;
  }

  end(trailers: HeaderFields): void {
    this.#finish(errorFromTrailers(toHeaders(trailers)));
  }

  reset(): void {
    this.#finish(brokerUnavailable());
  }

  dropConnection(): void {
    if (!this.isEnded()) {
      this.reset();
      this.onAbort();
    }
  }

  #finish(error: ConnectError | undefined): void {
    this.#result ??= { error };
    this.#wakeReader?.();
  }
}

function errorFromTrailers(trailers: Headers): ConnectError | undefined {
  const code = Number(trailers.get("grpc-status") ?? Code.Internal);
  const message = decodeURIComponent(trailers.get("grpc-message") ?? "");
  // A trailers-only response also contains the regular response headers.
  trailers.delete("content-type");
  return code === 0 ? undefined : new ConnectError(message, code, trailers);
}
