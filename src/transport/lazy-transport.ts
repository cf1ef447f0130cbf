import { syncResult } from "../lib/user-callbacks.ts";
import type {
  BrokerTransport,
  Cancelable,
  CreateStreamingTransport,
  MessageStream,
  StreamingTransport,
  UnaryListener,
} from "./broker-transport.ts";
import { CallFailure } from "./call-failure.ts";
import type { BrokerTransportOptions } from "./transport-options.ts";

/** Loads a transport on its first call, so that clients that use a different transport do not pay for the import. */
export function lazyTransport(
  load: (url: string, options: BrokerTransportOptions) => Promise<CreateStreamingTransport>,
): CreateStreamingTransport {
  return (url, options) => {
    let loading: Promise<StreamingTransport> | undefined;
    let instance: StreamingTransport | undefined;
    let closed = false;

    async function instantiate(): Promise<StreamingTransport> {
      try {
        const create = await load(url, options).catch((cause: unknown) => {
          throw loadFailure(url, cause);
        });
        instance = create(url, options);
      } catch (reason) {
        // The next call tries again.
        loading = undefined;
        throw reason;
      }
      if (closed) {
        closeQuietly(instance);
      }
      return instance;
    }

    function getTransport(): Promise<StreamingTransport> {
      loading ??= instantiate();
      return loading;
    }

    /** Starts a call as soon as the transport has loaded. */
    function startCall<C extends Cancelable>(
      start: (transport: StreamingTransport) => C,
      listener: Pick<UnaryListener, "onFailure">,
    ): Cancelable & { running: C | undefined } {
      let canceled = false;
      const call = {
        running: undefined as C | undefined,
        cancel() {
          canceled = true;
          call.running?.cancel();
        },
      };
      getTransport()
        .then((transport) => {
          if (!canceled) {
            call.running = start(transport);
          }
        })
        // Also catches errors thrown for invalid metadata.
        .catch((reason) => canceled || listener.onFailure(reason));
      return call;
    }

    return {
      unary: (call, listener) => startCall((transport) => transport.unary(call, listener), listener),
      stream(call, listener) {
        const stream = startCall<MessageStream>((transport) => transport.stream(call, listener), listener);
        return { cancel: stream.cancel, release: (bytes) => stream.running?.release(bytes) };
      },
      isPooled: () => instance?.isPooled?.() ?? false,
      close() {
        closed = true;
        // A custom transport may close asynchronously or fail, so the caller inspects the result.
        return instance?.close();
      },
    };
  };
}

/**
 * Classifies a failed import. A network failure is transient, and can occur because browsers load code over the
 * network. The failure is permanent if the module is missing or throws an error.
 */
function loadFailure(url: string, cause: unknown): CallFailure {
  if (cause instanceof CallFailure) {
    return cause;
  }
  const isTransient = /fetch|network|loading (chunk|dynamically)|module script|sending request/i.test(String(cause));
  const message = `cannot load the transport for ${url}: ${String(cause)}`;
  return new CallFailure(isTransient ? "unreachable" : "garbled", message, { cause });
}

/** Closes a transport that finished loading after `close()`. */
function closeQuietly(transport: BrokerTransport): void {
  try {
    syncResult(transport.close() as unknown);
  } catch {
    // There is no caller left to report the error to.
  }
}
