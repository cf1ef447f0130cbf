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
 * Creates a publish-only client. This function performs no I/O, so you can create the client in global scope and use it
 * in any request.
 *
 * `subscribe`, `createRequester`, `cancel`, `health`, `schemas` and the `subscriptions` option of `createProducer` fail
 * with `UNSUPPORTED`. Telemetry, interceptors, custom transports, `transport: "fetch"`, and Danube 0.5 and earlier are
 * not supported either. Import `@danube-messaging/client/edge/full` for these features.
 *
 * @throws `TypeError` for invalid or unsupported options.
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
