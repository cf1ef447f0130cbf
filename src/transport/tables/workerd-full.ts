import { dialWorkerd } from "../dial/workerd.ts";
import { streamingFetchTransport } from "../fetch/stream.ts";
import type { TransportTable } from "../select-transport.ts";
import { adaptLazily, fetchWithConnect, socketWithConnect } from "./with-connect.ts";
import { workerdSocket, workerdTransports } from "./workerd.ts";

const socket = socketWithConnect(workerdSocket, dialWorkerd);

/** Transports for Cloudflare Workers, including the features that require Connect. */
export const fullWorkerdTransports: TransportTable = {
  ...workerdTransports,
  auto: socket,
  socket,
  fetch: fetchWithConnect(streamingFetchTransport),
  adapt: adaptLazily,
};
