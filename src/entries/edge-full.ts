/**
 * The full client for Cloudflare Workers, over `cloudflare:sockets`. In a Worker, the package's own name resolves to this
 * entry point (condition `workerd`). Start with {@link connect}.
 *
 * @module
 */

import { fullBuild } from "../client/builds/full.ts";
import type { Danube } from "../client/danube.ts";
import type { ConnectOptions } from "../client/options.ts";
import type { TelemetryOptions } from "../client/telemetry.ts";
import { connectShared } from "../client/workers/shared-client.ts";
import { thisRequest } from "../client/workers/this-request.ts";
import { fullWorkerdTransports } from "../transport/tables/workerd-full.ts";
import type { TlsSource } from "../transport/transport-options.ts";

export * from "./public.ts";

/**
 * Creates a client. Does no I/O: create it outside of any request, and use it and its producers in all of them.
 * Connections end with the request that opened them, or with their Durable Object. Requests share what is known about
 * brokers and producers.
 *
 * Throws `TypeError` for invalid options, for `transport: "node"`, and for `tls.ca`, `tls.cert`, `tls.key` and
 * `tls.serverName`: Workers trust the same CAs as browsers.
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
export function connect(options: (ConnectOptions<TlsSource> & TelemetryOptions) | string | readonly string[]): Danube {
  return connectShared(options, fullBuild(fullWorkerdTransports), thisRequest);
}
