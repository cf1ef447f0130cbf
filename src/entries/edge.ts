/**
 * The publish-only client for Cloudflare Workers. Start with {@link connect}.
 *
 * @module
 */

import { publishOnlyBuild } from "../client/builds/publish-only.ts";
import type { Danube } from "../client/danube.ts";
import type { ConnectOptions } from "../client/options.ts";
import { checkConnectArguments } from "../client/signatures.ts";
import { captureRequest } from "../client/workers/current-request.ts";
import { connectShared } from "../client/workers/shared-client.ts";
import { waitUntil } from "../client/workers/wait-until.ts";
import { workerdTransports } from "../transport/tables/workerd.ts";

export * from "./public.ts";

/**
 * Creates a publish-only client. This function performs no I/O, so you can create the client in global scope and use it
 * in any request.
 *
 * The following features require `@danube-messaging/client/edge/full`:
 *
 * - `subscribe`, `createRequester`, `cancel`, `health` and `schemas`. These fail with `UNSUPPORTED`.
 * - Telemetry, interceptors, custom transports and `transport: "fetch"`.
 *
 * @throws `TypeError` if the options are invalid or unsupported.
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
export function connect(options: ConnectOptions | string | readonly string[]): Danube {
  checkConnectArguments(arguments);
  return connectShared(
    options,
    publishOnlyBuild(workerdTransports, "@danube-messaging/client/edge/full"),
    captureRequest,
    waitUntil,
  );
}
