/**
 * The Danube client for browsers and edge runtimes, with all that the main entry point has: `subscribe`, interceptors, transports
 * of your own, `danube.schemas`, and brokers before 0.6. `@danube-messaging/client/web` is the same without these, and half the size.
 *
 * @module
 */

import { createClient } from "./client.ts";
import type { Danube } from "./danube.ts";
import { fullParts } from "./full-parts.ts";
import type { ConnectOptions } from "./options.ts";
import { type TelemetryOptions, watched } from "./telemetry.ts";
import { fullWebTransports } from "./transport/tables/web-full.ts";
import type { TlsSource } from "./transport/transport-options.ts";

export * from "./public.ts";

/** Makes a client, as `connect` of `@danube-messaging/client/web` does. */
export function connect(options: (ConnectOptions<TlsSource> & TelemetryOptions) | string | readonly string[]): Danube {
  return watched(options, (others, telemetry) => createClient(others, fullParts(fullWebTransports, {}, telemetry)));
}
