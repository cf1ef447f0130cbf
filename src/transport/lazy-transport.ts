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

/** A transport whose code is loaded with the first call on it: clients with another one do not wait for it. */
export function lazily(
  load: (url: string, options: BrokerTransportOptions) => Promise<CreateStreamingTransport>,
): CreateStreamingTransport {
  return (url, options) => {
    let loading: Promise<StreamingTransport> | undefined;
    let made: StreamingTransport | undefined;
    let closed = false;

    async function make(): Promise<StreamingTransport> {
      try {
        const create = await load(url, options).catch((cause: unknown) => {
          throw loadFailure(url, cause);
        });
        made = create(url, options);
      } catch (reason) {
        // The next call tries again.
        loading = undefined;
        throw reason;
      }
      if (closed) {
        end(made);
      }
      return made;
    }

    function loaded(): Promise<StreamingTransport> {
      loading ??= make();
      return loading;
    }

    /** Makes a call as soon as there is something to make it with. */
    function begin<C extends Cancelable>(
      make: (transport: StreamingTransport) => C,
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
      loaded()
        .then((transport) => {
          if (!canceled) {
            call.running = make(transport);
          }
        })
        // Also for metadata that cannot be sent.
        .catch((reason) => canceled || listener.onFailure(reason));
      return call;
    }

    return {
      unary: (call, listener) => begin((transport) => transport.unary(call, listener), listener),
      stream(call, listener) {
        const stream = begin<MessageStream>((transport) => transport.stream(call, listener), listener);
        return { cancel: stream.cancel, taken: (bytes) => stream.running?.taken(bytes) };
      },
      close() {
        closed = true;
        // A user's own may end later, or fail to: the caller looks at what it gives.
        return made?.close();
      },
    };
  };
}

/** Browsers load code over the network, which may recover. A module that is missing or throws will do so again. */
function loadFailure(url: string, cause: unknown): CallFailure {
  if (cause instanceof CallFailure) {
    return cause;
  }
  const isTransient = /fetch|network|loading (chunk|dynamically)|module script|sending request/i.test(String(cause));
  const message = `cannot load the transport for ${url}: ${String(cause)}`;
  return new CallFailure(isTransient ? "unreachable" : "garbled", message, { cause });
}

/** After its end there is no caller to be told how that went. */
function end(transport: BrokerTransport): void {
  try {
    syncResult(transport.close() as unknown);
  } catch {
    // It is over all the same.
  }
}
