import type { TransportTable } from "../select-transport.ts";
import { webTransports } from "./web.ts";
import { adaptLazily, fetchWithConnect } from "./with-connect.ts";

/** Transports for browsers and edge runtimes, including the features that require Connect. */
export const fullWebTransports: TransportTable = {
  ...webTransports,
  auto: fetchWithConnect,
  fetch: fetchWithConnect,
  adapt: adaptLazily,
};
