import { type CreateTransport, maxReceiveBytes } from "../broker-transport.ts";
import type { Dial } from "../dial/byte-stream.ts";
import type { BrokerTransportOptions } from "../transport-options.ts";
import { createPeerLimits } from "./peer-limits.ts";
import { createSocketSession, type SocketSession } from "./session.ts";
import { createSocketUnary } from "./unary.ts";

/** Returns a factory for sessions that connect with `dial`. Each session connects on its first call. */
export function createSessionFactory(dial: Dial): (url: string, options: BrokerTransportOptions) => SocketSession {
  // The limits are shared, so that a new transport to the same broker inherits them.
  const limitsOf = createPeerLimits();
  return (url, options) => createSocketSession({ url, options, dial, limits: limitsOf(url) });
}

/** Returns a factory for unary gRPC transports that use our HTTP/2 implementation over sockets from `dial`. */
export function socketTransport(dial: Dial): CreateTransport {
  const createSession = createSessionFactory(dial);
  return (url, options) => createSocketUnary(createSession(url, options), url, maxReceiveBytes);
}
