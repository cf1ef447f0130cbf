import { dialWorkerd } from "../dial/workerd.ts";
import type { BuiltInTransport, TransportTable } from "../select-transport.ts";
import { socketTransport } from "../socket/transport.ts";

export const workerdSocket: BuiltInTransport = {
  create: socketTransport(dialWorkerd),
  dials: "Cloudflare Workers trust the authorities that browsers trust, show no certificate, and know no proxy",
};

/** What Cloudflare Workers have. */
export const workerdTransports: TransportTable = {
  auto: workerdSocket,
  node: 'Cloudflare Workers have no node:http2 that connects; leave it out, or write "socket"',
  socket: workerdSocket,
  fetch: "it is in @danube-messaging/client/web, and in @danube-messaging/client/edge/full",
  adapt: "it takes Connect, which is in @danube-messaging/client/edge/full",
};
