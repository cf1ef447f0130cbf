import type { TransportTable } from "../select-transport.ts";
import { webTransports } from "./web.ts";
import { adaptLazily, fetchWithConnect } from "./with-connect.ts";

/** What browsers and edge runtimes have, and what takes Connect. */
export const fullWebTransports: TransportTable = {
  ...webTransports,
  auto: fetchWithConnect,
  fetch: fetchWithConnect,
  adapt: adaptLazily,
};
