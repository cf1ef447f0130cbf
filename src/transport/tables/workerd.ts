import { dialWorkerd } from "../dial/workerd.ts";
import type { BuiltInTransport, TransportTable } from "../select-transport.ts";
import { socketTransport } from "../socket/transport.ts";

export const workerdSocket: BuiltInTransport = {
  create: socketTransport(dialWorkerd),
  checkDialOptions:
    "Cloudflare Workers trust only the CAs that browsers trust, and support neither client certificates nor proxies",
};

/** Transports for Cloudflare Workers. */
export const workerdTransports: TransportTable = {
  auto: workerdSocket,
  node: 'node:http2 cannot connect in Cloudflare Workers; omit the option or use "socket"',
  socket: workerdSocket,
  fetch:
    "it is not included in this entry point; import from @danube-messaging/client/web or @danube-messaging/client/edge/full",
  adapt: "it requires Connect; import from @danube-messaging/client/edge/full",
};
