import { type CreateTransport, maxReceiveBytes } from "../broker-transport.ts";
import type { Dial } from "../dial/byte-stream.ts";
import type { BrokerTransportOptions } from "../transport-options.ts";
import { createQuiets } from "./keepalive.ts";
import { createSocketSession, type SocketSession } from "./session.ts";
import { createSocketUnary } from "./unary.ts";

/** Connections to brokers over sockets that are dialled like this. The first call opens each. */
export function socketSessions(dial: Dial): (url: string, options: BrokerTransportOptions) => SocketSession {
  // Whatever becomes of a transport, the next one to the same broker goes by what this one was told.
  const quiets = createQuiets();
  return (url, options) => createSocketSession({ url, options, dial, quiet: quiets(url) });
}

/** gRPC over our own HTTP/2 connection on a plain socket. */
export function socketTransport(dial: Dial): CreateTransport {
  const sessions = socketSessions(dial);
  return (url, options) => createSocketUnary(sessions(url, options), url, maxReceiveBytes);
}
