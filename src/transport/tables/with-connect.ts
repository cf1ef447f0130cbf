import type { Dial } from "../dial/byte-stream.ts";
import { checkTls } from "../dial/check-tls.ts";
import { currentTls } from "../dial/current-tls.ts";
import { streamingFetchTransport } from "../fetch/stream.ts";
import { builtInFetch } from "../fetch/transport.ts";
import { lazily } from "../lazy-transport.ts";
import type { BuiltInTransport, TransportTable } from "../select-transport.ts";
import { streamingSocketTransport } from "../socket/stream.ts";

// Transports of the full entry points. Connect is loaded by the first call that needs it, because Connect and
// protobuf-es take longer to load than the rest of the library.

/** The `"fetch"` transport, with streaming and interceptors. */
export const fetchWithConnect: BuiltInTransport = {
  ...builtInFetch,
  create: streamingFetchTransport,
  intercepted: lazily(async () => (await import("../fetch/intercepted.ts")).interceptedFetch),
};

/** The `"socket"` transport over `dial`, with streaming and interceptors. */
export function socketWithConnect({ dials }: Pick<BuiltInTransport, "dials">, dial: Dial): BuiltInTransport {
  return {
    create: streamingSocketTransport(dial),
    intercepted: lazily(async () => (await import("../socket/intercepted.ts")).interceptedSocket(dial)),
    dials,
  };
}

/**
 * Creates a custom transport on its first call, with the current TLS settings. The transport is recreated after a
 * failure.
 */
export const adaptLazily: TransportTable["adapt"] = (create, { tls }) => {
  if (tls && typeof tls !== "function") {
    checkTls(tls);
  }
  return lazily(async (url, options) => {
    const [{ adapted }, current] = await Promise.all([import("../connect/translate.ts"), currentTls(url, options)]);
    return () => adapted(create)(url, { tls: current, interceptors: options.interceptors });
  });
};
