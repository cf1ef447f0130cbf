/**
 * The full client for Cloudflare Workers, over `cloudflare:sockets`. In a Worker, the package root resolves to this
 * entry point (condition `workerd`). Start with {@link connect}.
 *
 * @module
 */

import { fullBuild } from "../client/builds/full.ts";
import type { Danube } from "../client/danube.ts";
import type { ConnectOptions } from "../client/options.ts";
import type { TelemetryOptions } from "../client/telemetry.ts";
import { captureRequest } from "../client/workers/current-request.ts";
import { connectShared } from "../client/workers/shared-client.ts";
import { waitUntil } from "../client/workers/wait-until.ts";
import { fullWorkerdTransports } from "../transport/tables/workerd-full.ts";
import type { TlsSource } from "../transport/transport-options.ts";

export * from "./public.ts";

/**
 * Creates a client. This function performs no I/O, so you can create the client in global scope. The client and its
 * producers can be used in any request. Connections close when the request or Durable Object that opened them ends.
 * The results of broker and producer lookups are shared between requests.
 *
 * @throws `TypeError` if the options are invalid or unsupported. `transport: "node"` is not supported. `tls.ca`,
 * `tls.cert`, `tls.key` and `tls.serverName` are not supported either, because Workers trust the same CAs as browsers.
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
  return connectShared(options, fullBuild(fullWorkerdTransports), captureRequest, waitUntil);
}
