import type { LongStream } from "./connection.ts";
import type { ConnectionPool, PooledConnection, Target } from "./connection-pool.ts";

// Each open stream occupies one of its connection's concurrent streams, and proxies allow about a hundred. If streams
// occupy them all, unary calls wait forever. So one is reserved for calls, and further streams get more connections.

/** Maximum number of connections that browsers open per host. Without TLS, each carries one call at a time. */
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

/** Routes unary calls over `connection` if it has more spare capacity. Returns the connection that they now use. */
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

/** Remaining capacity for calls and streams, ignoring in-flight unary calls. */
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

/** The number of streams that may stay open. If the broker allows only one, the first connection is kept for calls. */
function roomOn({ maxStreams, target }: PooledConnection): number {
  // RFC 9113 §6.5.2: a limit of 0 is temporary, so streams can wait here.
  return maxStreams ? Math.max(maxStreams - 1, target.nth ? 1 : 0) : Number.POSITIVE_INFINITY;
}

/** Rebalances after the broker announces its limit, which may be below the current number of streams. */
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
