/**
 * The publish-only client for Cloudflare Workers. Start with {@link connect}.
 *
 * @module
 */

import { publishOnlyBuild } from "../client/builds/publish-only.ts";
import type { Danube } from "../client/danube.ts";
import type { ConnectOptions } from "../client/options.ts";
import { connectShared } from "../client/workers/shared-client.ts";
import { thisRequest } from "../client/workers/this-request.ts";
import { workerdTransports } from "../transport/tables/workerd.ts";
import type { TlsSource } from "../transport/transport-options.ts";

export * from "./public.ts";

/**
 * Creates a publish-only client. Does no I/O: create it outside of any request, and use it in all of them.
 *
 * It lacks `subscribe`, `createRequester`, `cancel`, `health`, `danube.schemas` and the `subscriptions` option of
 * `createProducer`: they fail with `UNSUPPORTED`. It also lacks telemetry, interceptors, custom transports, `transport: "fetch"` and
 * support for Danube 0.5 and earlier. `@danube-messaging/client/edge/full` has all of these.
 *
 * Throws `TypeError` for invalid or unsupported options.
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
  return connectShared(options, publishOnlyBuild(workerdTransports, "@danube-messaging/client/edge/full"), thisRequest);
}
