import { bunBuildHint } from "../../lib/bun-build-hint.ts";
import { type CreateTransport, maxReceiveBytes } from "../broker-transport.ts";
import type { BuiltInTransport } from "../select-transport.ts";
import { createPostWeb } from "./calls.ts";
import { createFetchUnary } from "./unary.ts";

/** gRPC-Web over the runtime's `fetch`: for where there are no sockets, to a proxy that speaks it. Connections are the runtime's own. */
export const fetchTransport: CreateTransport = (url) =>
  createFetchUnary(createPostWeb(url, maxReceiveBytes), url, maxReceiveBytes);

/** The transport `"fetch"`, which is the same everywhere. */
export const builtInFetch: BuiltInTransport = {
  create: fetchTransport,
  dials: `fetch takes no TLS settings and no proxy: those of the runtime hold${bunBuildHint}`,
};
