/**
 * The Danube client for Cloudflare Workers, with all that the main entry point has: `subscribe`, interceptors, transports of your own,
 * `transport: "fetch"`, `danube.schemas`, and brokers before 0.6. `@danube-messaging/client/edge` is the same without these, and half the size.
 *
 * @module
 */

import type { Danube } from "./danube.ts";
import { fullParts } from "./full-parts.ts";
import type { ConnectOptions } from "./options.ts";
import { type TelemetryOptions, watched } from "./telemetry.ts";
import { applyIntent } from "./topic-admin/intents.ts";
import { fullWorkerdTransports } from "./transport/tables/workerd-full.ts";
import type { TlsSource } from "./transport/transport-options.ts";
import { createSharedClient } from "./workers/shared-client.ts";
import { sharedSchemas } from "./workers/shared-schemas.ts";
import { thisRequest } from "./workers/this-request.ts";

export * from "./public.ts";

/** Makes a client, as `connect` of `@danube-messaging/client/edge` does. */
export function connect(options: (ConnectOptions<TlsSource> & TelemetryOptions) | string | readonly string[]): Danube {
  return watched(options, (others, telemetry) =>
    createSharedClient(
      others,
      fullParts(fullWorkerdTransports, {}, telemetry),
      sharedSchemas,
      thisRequest,
      applyIntent,
    ),
  );
}
