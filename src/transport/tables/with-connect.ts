import type { CreateStreamingTransport } from "../broker-transport.ts";
import type { Dial } from "../dial/byte-stream.ts";
import { checkTls } from "../dial/check-tls.ts";
import { resolveTls } from "../dial/resolve-tls.ts";
import { noDialOptions } from "../fetch/dial-options.ts";
import { lazyTransport } from "../lazy-transport.ts";
import type { BuiltInTransport, TransportTable } from "../select-transport.ts";
import { streamingSocketTransport } from "../socket/stream.ts";

// Transports of the full entry points. Connect is loaded by the first call that needs it, because Connect and
// protobuf-es take longer to load than the rest of the library.

/** The `"fetch"` transport that `create` implements, with interceptors. */
export function fetchWithConnect(create: CreateStreamingTransport): BuiltInTransport {
  return {
    create,
    createIntercepted: lazyTransport(async () => (await import("../fetch/intercepted.ts")).interceptedFetch),
    checkDialOptions: noDialOptions,
  };
}

/** The `"socket"` transport over `dial`, with streaming and interceptors. */
export function socketWithConnect(
  { checkDialOptions }: Pick<BuiltInTransport, "checkDialOptions">,
  dial: Dial,
): BuiltInTransport {
  return {
    create: streamingSocketTransport(dial),
    createIntercepted: lazyTransport(async () => (await import("../socket/intercepted.ts")).interceptedSocket(dial)),
    checkDialOptions,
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
  return lazyTransport(async (url, options) => {
    const [{ adaptCustomTransport }, current] = await Promise.all([
      import("../connect/translate.ts"),
      resolveTls(url, options),
    ]);
    return () => adaptCustomTransport(create)(url, { tls: current, interceptors: options.interceptors });
  });
};
