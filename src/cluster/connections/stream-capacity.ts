import type { LongLivedStream } from "./connection.ts";
import type { ConnectionPool, PooledConnection, Target } from "./connection-pool.ts";

// Proxies allow about a hundred concurrent HTTP/2 streams per connection. If streaming calls occupy all of them, unary
// calls wait forever. One HTTP/2 stream is therefore reserved for unary calls, and further streaming calls use
// additional connections.

/** Maximum number of connections that browsers open per host. Without TLS, a connection carries one call at a time. */
const maxBrowserConnections = 6;
/** The stream limit of the strictest common proxies. */
const typicalStreamLimit = 100;

/** Finds or opens a connection to the target with capacity for a stream. */
export function allocateStream(pool: ConnectionPool, target: Target, stream: LongLivedStream): PooledConnection {
  const connection = findAvailableConnection(pool, target);
  connection.streams.add(stream);
  connection.onMaxStreams ??= () => rebalanceStreams(pool, connection);
  if (connection.responseCount > 0 && connection.maxStreams === undefined) {
    warnAtTypicalLimit(pool, target);
  }
  return connection;
}

/**
 * Routes unary calls over `connection` if it has more spare capacity than the connection that they currently use.
 * Returns the connection that unary calls use from now on.
 */
export function selectUnaryConnection(pool: ConnectionPool, connection: PooledConnection): PooledConnection {
  const { connectionIndex, ...target } = connection.target;
  const primary = pool.connection(target);
  if (!connection.current || spareCapacityOf(connection) <= spareCapacityOf(primary)) {
    return primary;
  }
  pool.assign(primary, connection.target);
  pool.assign(connection, target);
  return connection;
}

/** Returns the number of additional calls or streams that a connection can carry, ignoring in-flight unary calls. */
export function spareCapacityOf({ maxStreams = Number.POSITIVE_INFINITY, streams }: PooledConnection): number {
  return maxStreams - streams.size;
}

function findAvailableConnection(pool: ConnectionPool, target: Target): PooledConnection {
  const { maxStreams } = pool.connection(target);
  for (let connectionIndex = 0; ; connectionIndex++) {
    const connection = pool.connection(connectionIndex === 0 ? target : { ...target, connectionIndex });
    // Assume that the broker has the same limit on every connection.
    connection.maxStreams ??= maxStreams;
    if (connection.streams.size < streamCapacityOf(connection)) {
      return connection;
    }
  }
}

/**
 * Returns the number of streams that may stay open on a connection. If the broker allows only one stream per
 * connection, the first connection is reserved for unary calls.
 */
function streamCapacityOf({ maxStreams, target }: PooledConnection): number {
  // A stream limit of 0 is temporary (RFC 9113 §6.5.2), so streams can wait on this connection.
  return maxStreams ? Math.max(maxStreams - 1, target.connectionIndex ? 1 : 0) : Number.POSITIVE_INFINITY;
}

/** Rebalances streams after the broker announces its stream limit, which the connection may already exceed. */
function rebalanceStreams(pool: ConnectionPool, connection: PooledConnection): void {
  const { streams } = connection;
  for (const stream of [...streams].reverse()) {
    if (streams.size > streamCapacityOf(connection)) {
      stream.move();
    }
  }
  if (connection.maxStreams && spareCapacityOf(connection) <= 0 && !connection.target.connectionIndex) {
    // Open streams stay, and unary calls move to another connection.
    selectUnaryConnection(pool, findAvailableConnection(pool, connection.target));
  }
}

/**
 * Warns when the open streams reach a typical limit. `fetch` and custom transports do not expose the server's actual
 * limit, and a second transport may share the same connection.
 */
function warnAtTypicalLimit({ connections, events }: ConnectionPool, { url }: Target): void {
  const isBrowser = (globalThis as { location?: unknown }).location !== undefined;
  const [limit, hint] =
    isBrowser && url.startsWith("http:")
      ? [maxBrowserConnections, "use https"]
      : [typicalStreamLimit, "raise the proxy's stream limit"];
  let openStreams = 0;
  for (const { target, streams } of connections.values()) {
    openStreams += target.url === url ? streams.size : 0;
  }
  if (openStreams >= limit) {
    const message = `${limit} streams are open to ${url}, so other calls may block; ${hint}, or open fewer subscriptions at a time`;
    events.warn("TOO_MANY_STREAMS", message);
  }
}
