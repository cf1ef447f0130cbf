import type { LongStream } from "./connection.ts";
import type { ConnectionPool, PooledConnection, Target } from "./connection-pool.ts";

// Proxies allow about a hundred concurrent HTTP/2 streams per connection. If streaming calls occupy all of them, unary
// calls wait forever. One HTTP/2 stream is therefore reserved for unary calls, and further streaming calls use
// additional connections.

/** Maximum number of connections that browsers open per host. Without TLS, a connection carries one call at a time. */
const browserConnections = 6;
/** The stream limit of the strictest common proxies. */
const usualStreams = 100;

/** Finds or opens a connection to the target with capacity for a stream. */
export function enterRoom(pool: ConnectionPool, target: Target, stream: LongStream): PooledConnection {
  const connection = findRoom(pool, target);
  connection.streams.add(stream);
  connection.onMaxStreams ??= () => makeRoom(pool, connection);
  if (connection.answers > 0 && connection.maxStreams === undefined) {
    warnWhereUnseen(pool, target);
  }
  return connection;
}

/**
 * Routes unary calls over `connection` if it has more spare capacity than the connection that they currently use.
 * Returns the connection that unary calls use from now on.
 */
export function offerRoom(pool: ConnectionPool, connection: PooledConnection): PooledConnection {
  const { nth, ...target } = connection.target;
  const first = pool.connection(target);
  if (!connection.current || freeOn(connection) <= freeOn(first)) {
    return first;
  }
  pool.assign(first, connection.target);
  pool.assign(connection, target);
  return connection;
}

/** Returns the number of additional calls or streams that a connection can carry, ignoring in-flight unary calls. */
export function freeOn({ maxStreams = Number.POSITIVE_INFINITY, streams }: PooledConnection): number {
  return maxStreams - streams.size;
}

function findRoom(pool: ConnectionPool, target: Target): PooledConnection {
  const { maxStreams } = pool.connection(target);
  for (let nth = 0; ; nth++) {
    const connection = pool.connection(nth === 0 ? target : { ...target, nth });
    // Assume that the broker has the same limit on every connection.
    connection.maxStreams ??= maxStreams;
    if (connection.streams.size < roomOn(connection)) {
      return connection;
    }
  }
}

/**
 * Returns the number of streams that may stay open on a connection. If the broker allows only one stream per
 * connection, the first connection is reserved for unary calls.
 */
function roomOn({ maxStreams, target }: PooledConnection): number {
  // A stream limit of 0 is temporary (RFC 9113 §6.5.2), so streams can wait on this connection.
  return maxStreams ? Math.max(maxStreams - 1, target.nth ? 1 : 0) : Number.POSITIVE_INFINITY;
}

/** Rebalances streams after the broker announces its stream limit, which the connection may already exceed. */
function makeRoom(pool: ConnectionPool, connection: PooledConnection): void {
  const { streams } = connection;
  for (const stream of [...streams].reverse()) {
    if (streams.size > roomOn(connection)) {
      stream.move();
    }
  }
  if (connection.maxStreams && freeOn(connection) <= 0 && !connection.target.nth) {
    // Open streams stay, and unary calls move to another connection.
    offerRoom(pool, findRoom(pool, connection.target));
  }
}

/**
 * Warns when the open streams reach a typical limit. `fetch` and custom transports do not expose the server's actual
 * limit, and a second transport may share the same connection.
 */
function warnWhereUnseen({ connections, events }: ConnectionPool, { url }: Target): void {
  const isPage = (globalThis as { location?: unknown }).location !== undefined;
  const [most, remedy] =
    isPage && url.startsWith("http:")
      ? [browserConnections, "use https"]
      : [usualStreams, "raise the proxy's stream limit"];
  let open = 0;
  for (const { target, streams } of connections.values()) {
    open += target.url === url ? streams.size : 0;
  }
  if (open >= most) {
    const message = `${most} streams are open to ${url}, so other calls may block; ${remedy}, or open fewer subscriptions at a time`;
    events.warn("TOO_MANY_STREAMS", message);
  }
}
