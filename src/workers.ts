/**
 * The Danube client for Cloudflare Workers: the same as the main entry point, over `cloudflare:sockets`. Bundlers for
 * Workers find it under the package's own name (condition `workerd`). Start with {@link connect}.
 *
 * @module
 */

import type { Danube } from "./danube.ts";
import type { ConnectOptions } from "./options.ts";
import { newestOnly } from "./protocol/newest-only.ts";
import { noSchemas } from "./schema/no-schemas.ts";
import { workerdTransports } from "./transport/tables/workerd.ts";
import type { TlsSource } from "./transport/transport-options.ts";
import { createSharedClient, type SharedSchemas } from "./workers/shared-client.ts";
import { thisRequest } from "./workers/this-request.ts";

export * from "./public.ts";

/**
 * Makes a client. Does no I/O, and may be called outside of a request: keep the client for all of them. Connections belong to the request that
 * needs them, as all of a Worker's I/O does, and end with it; what is known of brokers and producers is shared. A producer, too,
 * may be used in any request. In a Durable Object, connections last as long as it does.
 *
 * It is made to be small: interceptors, transports of your own, `transport: "fetch"`, `danube.schemas` and brokers before 0.6 are in
 * `@danube-messaging/client/edge/full`, which is otherwise the same.
 *
 * Throws `TypeError` for wrong options, and for those that cannot be honoured: the above, `transport: "node"`, and of
 * `tls` the settings `ca`, `cert`, `key` and `serverName`. Workers trust the authorities that browsers trust.
 *
 * @example
 * ```ts
 * const danube = connect({ brokers: ["https://broker.example:6650"] });
 *
 * export default {
 *   async fetch(request) {
 *     const { send } = await danube.createProducer({ topic: "/default/events", name: "worker" });
 *     const { sequence } = await send(await request.text());
 *     return new Response(String(sequence));
 *   },
 * };
 * ```
 */
export function connect(options: ConnectOptions<TlsSource> | string | readonly string[]): Danube {
  return createSharedClient(options, { transports: workerdTransports, protocol }, schemas, thisRequest);
}

const full = "@danube-messaging/client/edge/full";
const protocol = newestOnly(full);
const refusing = noSchemas(full);
const schemas: SharedSchemas = { own: refusing, shared: refusing };
