/**
 * The Danube client: finds the broker that serves a topic, publishes to it over gRPC, and follows the topic through
 * restarts and moves. Start with {@link connect}.
 *
 * @module @danube-messaging/client
 */

import "./lib/node-version.ts";
import { createClient } from "./client.ts";
import { createRepairedConsumer } from "./consumer/repair/repaired-consumer.ts";
import type { Danube } from "./danube.ts";
import { fullParts } from "./full-parts.ts";
import type { ConnectOptions } from "./options.ts";
import { publishFirst } from "./publish-first/publish-first.ts";
import { type TelemetryOptions, watched } from "./telemetry.ts";
import { nodeTransports } from "./transport/tables/node.ts";
import type { TlsSource } from "./transport/transport-options.ts";

export * from "./public.ts";

/**
 * Creates a client. It does no I/O: the first call that needs a connection opens it.
 *
 * Throws `TypeError` for wrong options.
 *
 * @example
 * ```ts
 * const danube = connect({ brokers: ["http://127.0.0.1:6650"] });
 * const { send, close } = await danube.createProducer({ topic: "/default/events", name: "web" });
 * await send("hello", { attributes: { source: "readme" } });
 * await close();
 * await danube.close();
 * ```
 */
export function connect(options: (ConnectOptions<TlsSource> & TelemetryOptions) | string | readonly string[]): Danube {
  return watched(options, (others, telemetry) =>
    createClient(others, fullParts(nodeTransports, { repaired: createRepairedConsumer, publishFirst }, telemetry)),
  );
}
