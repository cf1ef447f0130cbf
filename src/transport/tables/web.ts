import { bunBuildHint } from "../../lib/bun-build-hint.ts";
import { builtInFetch } from "../fetch/transport.ts";
import type { TransportTable } from "../select-transport.ts";

/** What browsers and edge runtimes have. */
export const webTransports: TransportTable = {
  auto: builtInFetch,
  node: `there is no node:http2 in browsers and on the edge; leave it out, or write "fetch"${bunBuildHint}`,
  socket: `pages and edge runtimes open no sockets; leave it out, or write "fetch"${bunBuildHint}`,
  fetch: builtInFetch,
  adapt: `it takes Connect, which is in @danube-messaging/client/web/full${bunBuildHint}`,
};
