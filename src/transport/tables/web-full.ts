import { streamingFetchTransport } from "../fetch/stream.ts";
import type { TransportTable } from "../select-transport.ts";
import { webTransports } from "./web.ts";
import { adaptLazily, fetchWithConnect } from "./with-connect.ts";

const streamingFetch = fetchWithConnect(streamingFetchTransport);

/** Transports for browsers and edge runtimes, including the features that require Connect. */
export const fullWebTransports: TransportTable = {
  ...webTransports,
  auto: streamingFetch,
  fetch: streamingFetch,
  adapt: adaptLazily,
};
