import { bunBuildHint } from "../../lib/bun-build-hint.ts";
import { builtInFetch } from "../fetch/transport.ts";
import type { TransportTable } from "../select-transport.ts";

/** Transports for browsers and edge runtimes. */
export const webTransports: TransportTable = {
  auto: builtInFetch,
  node: `node:http2 is not available in browsers and edge runtimes; omit the option or use "fetch"${bunBuildHint}`,
  socket: `browsers and edge runtimes cannot open sockets; omit the option or use "fetch"${bunBuildHint}`,
  fetch: builtInFetch,
  adapt: `it requires Connect; import from @danube-messaging/client/web/full${bunBuildHint}`,
};
